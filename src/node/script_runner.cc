#include "node/script_runner.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/script_flags.h"
#include "base/sha1.h"
#include "commands/call.h"
#include "node/client_core.h"
#include "node/coordinator.h"
#include "node/script_run.h"
#include "node/shebang.h"
#include "node/worker_core.h"
#include "script/interpreter.h"

namespace torc {
namespace {

/// Clients send SCRIPT LOAD to the nodes that they take for masters, and redis-py takes all but one for
/// replicas. So the script is passed on, and the reply waits until each live peer has answered or timed out.
/// One that missed it answers NOSCRIPT later, upon which clients load it again. False: there is no peer, and
/// no reply yet.
bool load_on_peers(ClientCore& client, std::string_view source, std::string_view name) {
    Coordinator& coordinator = *client.worker.coordinator;
    std::vector<NodeId> peers;
    for (const Peer& peer : coordinator.topology().peers)
        if (peer.liveness == Liveness::alive) peers.push_back(peer.id);
    if (peers.empty()) return false;
    std::string reply = fmt::format("${}\r\n{}\r\n", name.size(), name);
    const ReplyTicket ticket(client.replies,
                             client.replies->push_pending(std::move(reply), 0, 0, client.reply_is_muted));
    client.reply_is_pending = true;
    const auto missing = std::make_shared<size_t>(peers.size());
    for (const NodeId peer : peers) {
        Coordinator::Errand errand;
        errand.commands.add({"script", "load", source});
        errand.resendable = true;
        errand.node = peer;
        errand.session = client.state->id;
        errand.origin = client.replies;
        errand.done = [ticket, missing](std::string_view) {
            if (--*missing == 0) ticket.complete();
        };
        coordinator.send_errand(std::move(errand));
    }
    return true;
}

}  // namespace

size_t script_memory_limit(const NodeCore& node) {
    return std::stoull(node.config.text("script-memory-limit"));
}

std::optional<std::string> ScriptRunner::prepare(WorkerCore& worker, const std::string& name,
                                                 std::optional<std::string_view> source) {
    const uint64_t generation = generation_.load();
    if (worker.interpreter == nullptr) {
        worker.interpreter = std::make_unique<Interpreter>(script_memory_limit(node_));
    } else if (worker.scripts_generation != generation) {
        worker.interpreter->clear();
    }
    worker.scripts_generation = generation;
    if (worker.interpreter->knows(name)) return std::nullopt;
    std::string kept;
    if (!source) {
        const std::lock_guard guard(mutex_);
        const auto found = sources_.find(name);
        if (found == sources_.end()) return "NOSCRIPT No matching script. Please use EVAL.";
        kept = found->second;
        source = kept;
    }
    const auto head = read_script_head(*source);
    if (!head) return head.error().message;
    if (const auto why = worker.interpreter->load(name, head->code))
        return fmt::format("ERR Error compiling script (new function): {}", *why);
    keep(name, *source, head->flags);
    return std::nullopt;
}

void ScriptRunner::keep(const std::string& name, std::string_view source, uint32_t flags) {
    const std::lock_guard guard(mutex_);
    sources_.try_emplace(name, source);
    if (flags == kScriptSaysNothing) return;
    flags_[name] = flags;
    any_flags_ = true;
}

uint32_t ScriptRunner::flags_of(const std::string& name) const {
    if (!any_flags_.load(std::memory_order_relaxed)) return kScriptSaysNothing;
    const std::lock_guard guard(mutex_);
    const auto found = flags_.find(name);
    return found == flags_.end() ? uint32_t{kScriptSaysNothing} : found->second;
}

void ScriptRunner::run(Call& call, const Request& request) {
    WorkerCore& worker = node_.clients.core_of(call.client).worker;
    const std::string name = lower_case(request.name);
    const size_t before = worker.interpreter == nullptr ? 0 : worker.interpreter->used_bytes();
    if (const auto why = prepare(worker, name, request.source)) return call.reply.error(*why);
    const ScriptRun::Terms terms{Kind::script, name, call.args, flags_of(name), request.read_only};
    ScriptRun::run(node_, call, terms, [&](ScriptHost& host, ReplyWriter& reply) {
        worker.interpreter->run(name, request.keys, request.arguments, host, reply);
    });
    memory_bytes_.fetch_add(worker.interpreter->used_bytes() - before, std::memory_order_relaxed);
}

void ScriptRunner::load(Call& call, std::string_view source) {
    const std::string name = sha1_hex(source);
    ClientCore& client = node_.clients.core_of(call.client);
    if (const auto why = prepare(client.worker, name, source)) return call.reply.error(*why);
    const bool passes_on =
        client.worker.coordinator != nullptr && client.feeder == nullptr && !call.client.in_multi;
    if (!passes_on || !load_on_peers(client, source, name)) call.reply.bulk(name);
}

void ScriptRunner::remember(WorkerCore& worker, std::string_view source) {
    (void)prepare(worker, sha1_hex(source), source);  // the node that runs it reports errors
}

bool ScriptRunner::exists(std::string_view name) const {
    const std::lock_guard guard(mutex_);
    return sources_.contains(lower_case(name));
}

std::optional<std::string> ScriptRunner::source(std::string_view name) const {
    const std::lock_guard guard(mutex_);
    const auto found = sources_.find(lower_case(name));
    return found == sources_.end() ? std::nullopt : std::optional(found->second);
}

size_t ScriptRunner::count() const {
    const std::lock_guard guard(mutex_);
    return sources_.size();
}

size_t ScriptRunner::source_bytes() const {
    const std::lock_guard guard(mutex_);
    size_t bytes = 0;
    for (const auto& [name, source] : sources_) bytes += name.size() + source.size();
    return bytes;
}

void ScriptRunner::forget_all() {
    const std::lock_guard guard(mutex_);
    sources_.clear();
    flags_.clear();
    any_flags_ = false;
    generation_.fetch_add(1);
}

std::optional<Scripts::Running> ScriptRunner::running() const {
    return node_.running_script.facts();
}

Scripts::Kill ScriptRunner::kill(Kind kind) {
    return node_.running_script.kill(kind);
}

}  // namespace torc
