#include "tools/server_import.h"

#include <fmt/format.h>

#include "resp/reply_tree.h"
#include "tools/progress_bar.h"

namespace torc {
namespace {

constexpr const char* kPositionFile = "torc-import.position";
constexpr std::chrono::seconds kSourceTimeout{60};  // as repl-timeout's default

class Terminal final : public LiveImport::Owner {
  public:
    Result<bool> drops_data_for(const std::string&) override { return true; }
    void show(const LiveImport::Report& report) override {
        if (report.stream.left_out != 0 && !std::exchange(has_left_out_, true))
            warn("left out: " + report.stream.first_left_out);
        if (report.stage != LiveImport::Stage::loads) return;
        if (!bar_) bar_.emplace("import");
        bar_->show(report.loaded);
    }
    void say(const std::string& news) override { print(stdout, news); }
    void warn(const std::string& trouble) override { print(stderr, trouble); }

  private:
    void print(std::FILE* to, const std::string& line) {
        bar_.reset();
        fmt::print(to, "{}\n", line);
        std::fflush(to);
    }

    std::optional<ProgressBar> bar_;
    bool has_left_out_ = false;
};

/// What changes is exact only where nothing else was.
Result<void> check_empty(const ServerAccess& access, const std::atomic<bool>& stop, Terminal& terminal) {
    ClusterConnection target(LiveImport::with_retries(access, terminal, stop));
    if (auto connected = target.connect(); !connected) return connected;
    const auto size = target.call(0, {"DBSIZE"});
    if (!size) return fail(size.error());
    if (size->number() != 0)
        return fail(ErrorKind::exists,
                    fmt::format("{} has {} keys: --replace drops them", access.name, size->text));
    // A cluster node's INFO counts only the keys that it stores. SELECT fails after the last database.
    for (unsigned db = 1; const auto other = target.ask(db, {"DBSIZE"}); ++db)
        if (reply_tree(*other).number() != 0)
            return fail(ErrorKind::exists,
                        fmt::format("{} has keys in database {}: --replace drops them", access.name, db));
    const auto databases = target.ask(0, {"INFO", "keyspace"});
    if (!databases) return fail(databases.error());
    if (!databases->contains("keys=")) return {};
    return fail(ErrorKind::exists, access.name + " has keys (INFO keyspace): --replace drops them");
}

}  // namespace

Result<LiveImport::Report> run_server_import(const ServerImport& wish, const std::atomic<bool>& stop) {
    Terminal terminal;
    const LiveImport::Wish live{.from = access_to(wish.from, wish.from_login, kSourceTimeout),
                                .to = access_to(wish.to, wish.to_login, ServerSocket::kNoTimeout),
                                .notes = kPositionFile,
                                .snapshot = "torc-import.rdb",
                                .noted_from = wish.from.host_and_port,
                                .noted_to = wish.to.host_and_port};
    if (!wish.replaces && !posix_disk().exists(kPositionFile))
        if (auto checked = check_empty(live.to, stop, terminal); !checked) return fail(checked.error());
    return LiveImport(live, terminal, stop).run();
}

}  // namespace torc
