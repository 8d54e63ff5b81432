#include "node/local/scripting/function_runner.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "commands/backup_access.h"
#include "commands/call.h"
#include "commands/node_view.h"
#include "commands/script/shebang.h"
#include "export/function_file.h"
#include "node/local/clients/client_core.h"
#include "node/local/core/node_core.h"
#include "node/local/core/worker_core.h"
#include "node/local/dispatch/script_retry.h"
#include "node/local/scripting/script_run.h"
#include "node/local/scripting/script_runner.h"
#include "node/local/scripting/shared_functions.h"
#include "script/function_engine.h"

namespace torc {
namespace {

constexpr int64_t kMaxLoadingMs = 500;
constexpr int64_t kForever = INT64_MAX / 1'000'000;

/// The host of a library that is loading, which can't run commands.
class LoadingHost final : public ScriptHost {
  public:
    LoadingHost(const Clock& clock, int64_t max_ms)
        : clock_(clock), began_ns_(clock.monotonic_ns()), max_ns_(max_ms * 1'000'000) {}

    void run_command(std::span<const std::string_view>, int protocol, Buffer& reply) override {
        ReplyWriter(reply, protocol).error("ERR no commands while a library loads");
    }
    std::optional<bool> may_run(std::span<const std::string_view>) override { return std::nullopt; }
    const char* look_around() override {
        return clock_.monotonic_ns() - began_ns_ > max_ns_ ? "ERR FUNCTION LOAD timeout" : nullptr;
    }
    void log(int level, std::string_view text) override { log_of_script(level, text); }

  private:
    const Clock& clock_;
    const int64_t began_ns_, max_ns_;
};

}  // namespace

struct FunctionRunner::Loaded {
    Loaded(FunctionEngine& engine, std::vector<RegisteredFunction> registered)
        : engine(engine), functions(std::move(registered)) {}
    ~Loaded() { engine.forget(functions); }
    Loaded(const Loaded&) = delete;
    Loaded& operator=(const Loaded&) = delete;

    FunctionEngine& engine;
    const std::vector<RegisteredFunction> functions;
    std::shared_ptr<const Library> facts;
};

bool FunctionRunner::AnyCaseLess::operator()(std::string_view a, std::string_view b) const {
    const auto lower = [](char c) { return lower_case(c); };
    return std::ranges::lexicographical_compare(a, b, {}, lower, lower);
}

FunctionRunner::FunctionRunner(NodeCore& node) : node_(node) {}
FunctionRunner::~FunctionRunner() = default;

FunctionEngine& FunctionRunner::engine() {
    if (engine_ == nullptr) engine_ = std::make_unique<FunctionEngine>(script_memory_limit(node_));
    return *engine_;
}

Result<void> FunctionRunner::open() {
    const auto sources = load_function_file(node_.environment.disk, node_.config.text("dir"));
    if (!sources) return fail(sources.error());
    Catalogue libraries;
    for (const std::string& source : *sources) {
        auto library = compile(source, kForever);
        if (!library)
            return fail(ErrorKind::corrupt, fmt::format("{}/{}: {}", node_.config.text("dir"),
                                                        kFunctionFileName, library.error().message));
        const std::string name = (*library)->facts->name;
        libraries.emplace(name, std::move(*library));
    }
    put_in_force(std::move(libraries));
    return {};
}

Functions::Libraries FunctionRunner::libraries() const {
    const std::lock_guard guard(mutex_);
    Libraries all;
    for (const auto& [name, library] : libraries_) all.push_back(library->facts);
    return all;
}

void FunctionRunner::load_pending() {
    if (SharedFunctions* const shared = node_.shared_functions; shared != nullptr && shared->has_work())
        shared->load();
}

bool FunctionRunner::knows(std::string_view function) const {
    const std::lock_guard guard(mutex_);
    return functions_.contains(function);
}

void FunctionRunner::call(Call& call, const Request& request) {
    const auto& [library, at] = functions_.find(request.name)->second;
    const RegisteredFunction& function = library->functions[at];
    const ScriptRun::Terms terms{Scripts::Kind::function, function.name, call.args, function.flags,
                                 request.read_only};
    ClientCore& client = node_.clients.core_of(call.client);
    if (WorkerCore& worker = client.worker; may_run_again(worker)) {
        if (!std::exchange(worker.has_called_function, true)) engine().forget_saved_variables();
        engine().save_variables_of(function, worker.workspace_run != nullptr);
    }
    ScriptRun::run(client, call, terms, [&](ScriptHost& host, ReplyWriter& reply) {
        engine().run(function, request.keys, request.arguments, host, reply);
    });
    memory_bytes_.store(engine().used_bytes(), std::memory_order_relaxed);
}

void FunctionRunner::restore_variables() {
    engine().restore_saved_variables();
}

Result<std::shared_ptr<const FunctionRunner::Loaded>> FunctionRunner::compile(std::string_view code,
                                                                              int64_t max_ms) {
    auto head = read_library_head(code);
    if (!head) return fail(head.error());
    LoadingHost host(node_.environment.clock, max_ms);
    auto functions = engine().load(head->code, host);
    if (!functions) return fail(functions.error());
    auto facts = std::make_shared<Library>();
    facts->name = std::move(head->name);
    facts->code = code;
    for (const RegisteredFunction& function : *functions)
        facts->functions.push_back({function.name, function.description, function.flags});
    auto loaded = std::make_shared<Loaded>(engine(), std::move(*functions));
    loaded->facts = std::move(facts);
    return loaded;
}

Result<void> FunctionRunner::add(Catalogue& to, std::shared_ptr<const Loaded> library, bool replace) {
    const std::string& name = library->facts->name;
    if (replace) to.erase(name);
    if (to.contains(name))
        return fail(ErrorKind::exists, fmt::format("ERR Library '{}' already exists", name));
    std::set<std::string_view, AnyCaseLess> taken;
    for (const auto& [other_name, other] : to)
        for (const Function& function : other->facts->functions) taken.insert(function.name);
    for (const Function& function : library->facts->functions)
        if (taken.contains(function.name))
            return fail(ErrorKind::exists, fmt::format("ERR Function {} already exists", function.name));
    to.emplace(name, std::move(library));
    return {};
}

Result<void> FunctionRunner::change_to(Catalogue libraries) {
    if (auto installed = install(std::move(libraries)); !installed) return installed;
    return node_.shared_functions != nullptr ? node_.shared_functions->commit_edit() : Result<void>();
}

Result<void> FunctionRunner::install(Catalogue libraries) {
    if (libraries.empty() && libraries_.empty()) return {};
    std::vector<std::string_view> sources;
    for (const auto& [name, library] : libraries) sources.emplace_back(library->facts->code);
    if (auto stored = store_function_file(node_.environment.disk, node_.config.text("dir"), sources); !stored)
        return fail(stored.error().kind,
                    fmt::format("ERR functions can't be saved: {}", stored.error().message));
    put_in_force(std::move(libraries));
    node_.view->backup_access()->note_functions();
    if (node_.shared_functions != nullptr) node_.shared_functions->count_edit();
    return {};
}

void FunctionRunner::put_in_force(Catalogue libraries) {
    FunctionIndex functions;
    for (const auto& [name, library] : libraries)
        for (size_t i = 0; i < library->functions.size(); ++i)
            functions.try_emplace(library->functions[i].name, library, i);
    {
        const std::lock_guard guard(mutex_);
        functions_.swap(functions);
        libraries_.swap(libraries);
    }
    // Destroying the old libraries needs the engine, but not the mutex.
    functions.clear();
    libraries.clear();
    if (engine_ != nullptr) memory_bytes_.store(engine_->used_bytes(), std::memory_order_relaxed);
}

Result<std::string> FunctionRunner::load(std::string_view code, bool replace) {
    // A duplicate name is refused before the code runs.
    const auto head = read_library_head(code);
    if (!head) return fail(head.error());
    if (const auto present = libraries_.find(head->name); !replace && present != libraries_.end()) {
        const bool heard =
            node_.shared_functions != nullptr && node_.shared_functions->changed_by_peer_lately(head->name);
        if (heard && present->second->facts->code == code) return head->name;
        return fail(ErrorKind::exists, fmt::format("ERR Library '{}' already exists", head->name));
    }
    auto library = compile(code, kMaxLoadingMs);
    if (!library) return fail(library.error());
    Catalogue libraries = libraries_;
    if (auto added = add(libraries, std::move(*library), replace); !added) return fail(added.error());
    if (auto changed = change_to(std::move(libraries)); !changed) return fail(changed.error());
    return head->name;
}

Result<void> FunctionRunner::remove(std::string_view library) {
    const auto found = libraries_.find(library);
    if (found == libraries_.end()) {
        if (node_.shared_functions != nullptr && node_.shared_functions->changed_by_peer_lately(library))
            return {};
        return fail(ErrorKind::not_found, "ERR Library not found");
    }
    Catalogue libraries = libraries_;
    libraries.erase(found->first);
    return change_to(std::move(libraries));
}

Result<void> FunctionRunner::remove_all() {
    return change_to({});
}

Result<void> FunctionRunner::restore(const std::vector<std::string>& codes, Restore policy) {
    Catalogue added;
    for (const std::string& code : codes) {
        auto library = compile(code, kMaxLoadingMs);
        if (!library) return fail(library.error());
        if (auto fits = add(added, std::move(*library), false); !fits) return fits;
    }
    Catalogue libraries = policy == Restore::flush ? Catalogue() : libraries_;
    for (const auto& [name, library] : added) {
        if (policy == Restore::append && libraries.contains(name))
            return fail(ErrorKind::exists, fmt::format("ERR Library {} already exists", name));
        libraries.erase(name);
    }
    for (const auto& [name, library] : added)
        if (auto fits = add(libraries, library, false); !fits) return fits;
    return change_to(std::move(libraries));
}

Result<std::vector<std::string>> FunctionRunner::adopt(const std::vector<std::string>& codes) {
    Catalogue libraries;
    std::vector<std::string> left_out;
    for (const std::string& code : codes) {
        const auto head = read_library_head(code);
        const auto present = head ? libraries_.find(head->name) : libraries_.end();
        const bool is_here = present != libraries_.end() && present->second->facts->code == code;
        auto library = is_here ? present->second : compile(code, kMaxLoadingMs);
        const auto added = library ? add(libraries, std::move(*library), false) : fail(library.error());
        if (!added) left_out.push_back(fmt::format("{}: {}", head ? head->name : "?", added.error().message));
    }
    if (libraries != libraries_)
        if (auto changed = install(std::move(libraries)); !changed) return fail(changed.error());
    return left_out;
}

}  // namespace torc
