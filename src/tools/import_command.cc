#include <fmt/format.h>

#include <cstdlib>

#include "cluster/wire/slots.h"
#include "import/live_import.h"
#include "import/redis_import.h"
#include "resp/reply_tree.h"
#include "tools/command.h"
#include "tools/import_notes.h"
#include "tools/progress_bar.h"
#include "tools/server_options.h"
#include "tools/stop_signal.h"

namespace torc {
namespace {

struct ImportOptions {
    std::string path, to = "127.0.0.1:6379", user;
    std::string from, from_user;  // a running server instead of a path
    bool from_has_tls = false, replaces = false;
    ServerOptions server;
};

Result<ImportOptions> parse_import_options(const std::vector<std::string>& arguments) {
    ImportOptions options;
    CommandLine line = torc_command_line();
    line.option("--to", options.to);
    line.option("--user", options.user);
    line.option("--from", options.from);
    line.option("--from-user", options.from_user);
    line.flag("--from-tls", options.from_has_tls);
    line.flag("--replace", options.replaces);
    options.server.add_to(line);
    const auto operand = parse_operand(line, arguments);
    if (!operand) return fail(operand.error());
    options.path = *operand;
    if (options.path.empty() == options.from.empty())
        return usage_error("missing source: give a file or --from HOST:PORT");
    if (auto used = options.server.check_use(options.from_has_tls); !used) return fail(used.error());
    if (options.from.empty() && (!options.from_user.empty() || options.from_has_tls || options.replaces))
        return usage_error("--from-user, --from-tls and --replace need --from");
    return options;
}

Result<int> import_file(const ImportOptions& options) {
    const auto address = options.server.address(options.to);
    if (!address) return fail(address.error());
    auto server = connect_as(options.user, *address);
    if (!server) return fail(server.error());
    CommandPipe& pipe = *server;
    ImportNotes notes(options.path, options.to);
    stop_at_signals();
    Result<ImportReport> report;
    {
        ProgressBar bar("import");
        RedisImport import(pipe, [&bar](double part) { bar.show(part); });
        import.go_on_after(notes.steps_done());
        import.drop_slots_by(key_slot, RedisImport::Target::shared);
        if (auto taken = notes.take_up(pipe); !taken) return fail(taken.error());
        if (!is_bare_snapshot(options.path))
            import.defer_expiry([&notes](auto words) { return notes.keep(words); });
        import.stop_when([] { return is_stopped.load(); });
        report = import.run(options.path);
    }
    if (!report) return fail(report.error());
    if (report->stopped) {
        if (auto written = notes.write(report->steps); !written) return fail(written.error());
        return fail(
            ErrorKind::refused,
            fmt::format(
                "stopped after {} keys and commands; run the same command in this directory to resume",
                report->steps));
    }
    fmt::print("{} keys, {} commands, {} libraries of functions\n", report->keys, report->commands,
               report->functions);
    if (!report->cut_off.empty()) fmt::print("{}\n", report->cut_off);
    for (const std::string& line : report->left_out.lines()) fmt::print("{}\n", line);
    if (pipe.refused() == 0) return 0;
    fmt::print("{} refused by the server; the first time: {}\n", pipe.refused(), pipe.first_refusal());
    return kExitDamaged;
}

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
    void say(const std::string& message) override { print(stdout, message); }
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

/// Replaying the source's commands gives the same data only in an empty target.
Result<void> check_empty(const ServerAccess& access, Terminal& terminal) {
    ClusterConnection target(LiveImport::with_retries(access, terminal, is_stopped));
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

std::string password_in(const char* variable) {
    const char* const password = std::getenv(variable);
    return password == nullptr ? "" : password;
}

Result<int> import_server(const ImportOptions& options) {
    const auto to = options.server.address(options.to),
               from = options.server.address(options.from, options.from_has_tls);
    if (!to) return fail(to.error());
    if (!from) return fail(from.error());
    stop_at_signals();
    const LiveImport::Options live{
        .from = access_to(*from, {options.from_user, password_in("TORC_FROM_AUTH")}, kSourceTimeout),
        .to = access_to(*to, {options.user, password_in("REDISCLI_AUTH")}, ServerSocket::kNoTimeout),
        .notes = kPositionFile,
        .snapshot = "torc-import.rdb",
        .noted_from = options.from,
        .noted_to = options.to};
    Terminal terminal;
    const bool may_have_keys = options.replaces || posix_disk().exists(kPositionFile);
    const Result<void> checked = may_have_keys ? Result<void>() : check_empty(live.to, terminal);
    const auto report = checked ? LiveImport(live, terminal, is_stopped).run() : fail(checked.error());
    if (!report) {
        Error error = report.error();
        if (error.message.contains("NOAUTH") || error.message.contains("WRONGPASS"))
            error.message +=
                " The source's password is taken from TORC_FROM_AUTH, the target's from REDISCLI_AUTH";
        return fail(error);
    }
    fmt::print("Imported everything before offset {} of {}: {} commands, {} keys copied by value\n",
               report->position.offset, options.from, report->stream.commands, report->stream.copies);
    if (report->stream.left_out == 0) return 0;
    fmt::print("{} items were left out; the first: {}\n", report->stream.left_out,
               report->stream.first_left_out);
    return kExitDamaged;
}

}  // namespace

int run_import(const std::vector<std::string>& arguments) {
    const auto options = parse_import_options(arguments);
    if (!options) return report_failure("import", options.error());
    return exit_code_of("import", options->from.empty() ? import_file(*options) : import_server(*options));
}

}  // namespace torc
