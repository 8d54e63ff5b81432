#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>

#include <cerrno>
#include <charconv>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "base/io/disk.h"
#include "base/io/owned_fd.h"
#include "base/result.h"
#include "client/command_pipe.h"
#include "cluster/wire/slots.h"
#include "import/append_only_manifest.h"
#include "import/live_import.h"
#include "import/redis_import.h"
#include "import/target_contents.h"
#include "resp/command_text.h"
#include "resp/reply_tree.h"
#include "tools/command.h"
#include "tools/progress_bar.h"
#include "tools/server_options.h"
#include "tools/stop_signal.h"

namespace torc {
namespace {

struct ImportOptions {
    std::string path, to = "127.0.0.1:6379", user;
    std::string from, from_user;  // a running server instead of a path
    bool from_has_tls = false, replaces = false, skips_unsupported = false;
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
    line.flag("--skip-unsupported", options.skips_unsupported);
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

/// Records the progress of a stopped file import in the working directory, so that the same command resumes
/// it.
///
///   "1 STEPS BYTES NEWEST TO PATH"   NEWEST: when the last of its files was changed
///   "REFUSED"                        the number of refused commands so far, unless it is 0
///
/// A second file holds commands that recreate the keys that may expire meanwhile (import/deferred_expiry.h).
///
/// One thread.
class ImportNotes {
  public:
    /// `path` is the imported file, manifest or directory, and `to` the target's address.
    ImportNotes(const std::string& path, const std::string& to);

    struct Progress {
        uint64_t steps = 0, refused = 0;
    };
    /// Returns zeros if there is no record of this import, or if its files have changed since.
    Progress progress() const;
    /// Sends the kept commands and removes the record, which the resumed import outdates.
    Result<void> take_up(CommandPipe& server) const;

    /// Keeps a command for the next run to send first. Call this before write().
    Result<void> keep(std::initializer_list<std::string_view> words);
    Result<void> write(Progress progress);

  private:
    std::string what_;  // the rest of the line after STEPS
    std::unique_ptr<File> kept_;
    uint64_t kept_bytes_ = 0;
};

constexpr const char* kStepsFile = "torc-import.steps";
constexpr const char* kKeptFile = "torc-import.expiring";
constexpr std::string_view kStepsVersion = "1 ";

namespace fs = std::filesystem;

ImportNotes::ImportNotes(const std::string& path, const std::string& to) {
    std::error_code error;
    std::vector<fs::path> files;
    if (fs::is_directory(path, error))
        for (const auto& entry : fs::directory_iterator(path, error)) files.push_back(entry.path());
    else
        for (const std::string& file : files_to_import(path).value_or(std::vector{path}))
            files.emplace_back(file);
    uintmax_t bytes = 0;
    fs::file_time_type newest = fs::file_time_type::min();
    for (const fs::path& file : files) {
        if (const uintmax_t size = fs::file_size(file, error); !error) bytes += size;
        if (const fs::file_time_type changed = fs::last_write_time(file, error); !error)
            newest = std::max(newest, changed);
    }
    what_ = fmt::format(" {} {} {} {}\n", bytes, newest.time_since_epoch().count(), to,
                        fs::absolute(path, error).string());
}

ImportNotes::Progress ImportNotes::progress() const {
    if (!posix_disk().exists(kStepsFile)) return {};
    const auto text = read_file(posix_disk(), kStepsFile);
    if (!text || !text->starts_with(kStepsVersion)) return {};
    Progress progress;
    const char* const end = text->data() + text->size();
    const auto read = std::from_chars(text->data() + kStepsVersion.size(), end, progress.steps);
    if (read.ec != std::errc() || !std::string_view(read.ptr, end).starts_with(what_)) return {};
    std::from_chars(read.ptr + what_.size(), end, progress.refused);
    return progress;
}

Result<void> ImportNotes::take_up(CommandPipe& server) const {
    if (progress().steps == 0) return {};
    const auto sent = RedisImport(server, [](double) {}).run({kKeptFile});
    if (!sent) return fail(sent.error());
    if (auto removed = posix_disk().remove(kStepsFile); !removed) return removed;
    if (auto synced = posix_disk().sync_directory("."); !synced) return synced;
    return posix_disk().remove(kKeptFile);
}

Result<void> ImportNotes::keep(std::initializer_list<std::string_view> words) {
    if (kept_ == nullptr) {
        (void)posix_disk().remove(kKeptFile);  // an earlier import may have left one
        auto created = posix_disk().create_private(kKeptFile);
        if (!created) return fail(created.error());
        kept_ = std::move(*created);
    }
    std::string command;
    append_command(command, words);
    const std::string_view bytes = command;
    auto written = kept_->write_at(kept_bytes_, {&bytes, 1});
    if (written) kept_bytes_ += bytes.size();
    return written;
}

Result<void> ImportNotes::write(Progress progress) {
    if (auto kept = keep({"SELECT", "0"}); !kept) return kept;  // where an import begins
    if (auto synced = kept_->sync(); !synced) return synced;
    const std::string refused = progress.refused == 0 ? "" : fmt::format("{}\n", progress.refused);
    return replace_file(posix_disk(), kStepsFile,
                        fmt::format("{}{}{}{}", kStepsVersion, progress.steps, what_, refused));
}

/// Says whether the target lacks anything, and returns the exit code.
int report_losses(const ImportOptions& options, LiveImport::Losses losses) {
    if (losses.all() == 0) return 0;
    fmt::print(
        "{} items were left out: {} that Torc doesn't support, and {} refused by the server or missing\n",
        losses.all(), losses.unsupported, losses.refused);
    if (losses.refused != 0) return kExitDamaged;
    if (options.skips_unsupported) return 0;
    fmt::print("All other data has been imported. With --skip-unsupported, this counts as a success\n");
    return kExitDamaged;
}

void print_lines(const LeftOut& items) {
    for (const std::string& line : items.lines()) fmt::print("{}\n", line);
}

std::string password_in(const char* variable) {
    const char* const password = std::getenv(variable);
    return password == nullptr ? "" : password;
}

Result<std::string> describe_keys(const std::string& user, const ServerAddress& address) {
    ServerAccess access = access_to(address, {user, password_in("REDISCLI_AUTH")}, ServerSocket::kNoTimeout);
    access.is_tool = true;
    ClusterConnection target(std::move(access));
    return data_lost_by({}, target);
}

Result<int> import_file(const ImportOptions& options) {
    const auto address = options.server.address(options.to);
    if (!address) return fail(address.error());
    auto server = connect_as(options.user, *address);
    if (!server) return fail(server.error());
    CommandPipe& pipe = *server;
    const auto files = files_to_import(options.path);
    if (!files) return fail(files.error());
    ImportNotes notes(options.path, options.to);
    const ImportNotes::Progress earlier = notes.progress();
    LeftOut refusals;
    pipe.on_refusal(
        [&refusals](std::string_view text) { refusals.add_bounded(LeftOutItem::refused_change(text)); });
    stop_at_signals();
    Result<ImportReport> report;
    {
        ProgressBar bar("import");
        RedisImport import(pipe, [&bar](double part) { bar.show(part); });
        import.go_on_after(earlier.steps);
        import.drop_slots_by(key_slot, RedisImport::Target::shared);
        import.spare_target([&] { return describe_keys(options.user, *address); });
        if (auto taken = notes.take_up(pipe); !taken) return fail(taken.error());
        if (!is_bare_snapshot(options.path))
            import.defer_expiry([&notes](auto words) { return notes.keep(words); });
        import.stop_when([] { return is_stopped.load(); });
        report = import.run(*files);
    }
    print_lines(refusals);
    if (!report) return fail(report.error());
    const uint64_t refused = earlier.refused + pipe.refused();
    if (report->stopped) {
        if (auto written = notes.write({report->steps, refused}); !written) return fail(written.error());
        return fail(
            ErrorKind::refused,
            fmt::format(
                "stopped after {} keys and commands; run the same command in this directory to resume",
                report->steps));
    }
    fmt::print("{} keys, {} commands, {} libraries of functions\n", report->keys, report->commands,
               report->functions);
    if (report->indexes != 0) fmt::print("{} search indexes\n", report->indexes);
    if (!report->cut_off.empty()) fmt::print("{}\n", report->cut_off);
    const LeftOut& left_out = report->left_out;
    print_lines(left_out);
    return report_losses(options, left_out.is_all_unsupported()
                                      ? LiveImport::Losses{left_out.size(), refused}
                                      : LiveImport::Losses{0, left_out.size() + refused});
}

constexpr const char* kPositionFile = "torc-import.position";
constexpr std::chrono::seconds kSourceTimeout{60};  // as repl-timeout's default

/// Shows the progress, and lets nothing but --replace empty the target. Clients may have written to it, even
/// to keys that the import has created, and after a cutover it holds the only copy of the data.
class Terminal final : public LiveImport::Owner {
  public:
    Terminal(const ImportOptions& options, const ServerAccess& target)
        : options_(options), target_(LiveImport::with_retries(target, *this, is_stopped)) {}

    /// Works as data_lost_by().
    Result<std::string> target_data(const Flush& flush = {}) {
        const auto connected = has_connected_ ? Result<void>() : target_.connect();
        if (!connected) return fail(connected.error());
        has_connected_ = true;  // from now on the import waits for a target that is down
        auto data = data_lost_by(flush, target_);
        target_.disconnect();
        return data;
    }

    Result<bool> drops_data_for(const std::string&) override {
        if (options_.replaces) return true;
        const auto data = target_data();
        if (!data || data->empty()) return data.transform([](const std::string&) { return false; });
        return fail(ErrorKind::exists,
                    fmt::format("all keys of {} must be copied anew, but {} has {}: --replace drops them",
                                options_.from, options_.to, *data));
    }
    Result<bool> applies_flush(const Flush& flush) override {
        if (options_.replaces) return true;
        const auto data = target_data(flush);
        if (!data || data->empty()) return data.transform([](const std::string&) { return false; });
        if (flush.of == Flush::Of::functions) {
            warn(fmt::format("{} has flushed its functions, and {} keeps its own", options_.from,
                             options_.to));
            return false;
        }
        const std::string command =
            flush.of == Flush::Of::database ? fmt::format("FLUSHDB in database {}", flush.db) : "FLUSHALL";
        return fail(ErrorKind::exists,
                    fmt::format("stopped because {} ran {}, and {} has {}: --replace drops them and goes on",
                                options_.from, command, options_.to, *data));
    }
    void leave_out(const LeftOut& items) override {
        for (const std::string& line : items.lines()) warn(line);
    }
    void show(const LiveImport::Report& report) override {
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

    const ImportOptions& options_;
    ClusterConnection target_;
    bool has_connected_ = false;
    std::optional<ProgressBar> bar_;
};

/// Two imports in one directory would load each other's snapshot. The lock lasts as long as the descriptor.
Result<OwnedFd> lock_working_directory() {
    OwnedFd directory(::open(".", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (::flock(directory.get(), LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK) return directory;
    return fail(ErrorKind::busy, "another import is running in this working directory: give each its own");
}

/// Replaying the source's commands gives the same data only in a target that begins empty.
Result<LiveImport::Report> run_live(const ImportOptions& options, LiveImport::Options live) {
    const auto lock = lock_working_directory();
    if (!lock) return fail(lock.error());
    Terminal terminal(options, live.to);
    const auto data = terminal.target_data();
    if (!data) return fail(data.error());
    if (!data->empty() && !options.replaces && !posix_disk().exists(kPositionFile))
        return fail(ErrorKind::exists, fmt::format("{} has {}: --replace drops them", options.to, *data));
    live.is_target_empty = data->empty();
    return LiveImport(std::move(live), terminal, is_stopped).run();
}

Result<int> import_server(const ImportOptions& options) {
    const auto to = options.server.address(options.to),
               from = options.server.address(options.from, options.from_has_tls);
    if (!to) return fail(to.error());
    if (!from) return fail(from.error());
    stop_at_signals();
    LiveImport::Options live{
        .from = access_to(*from, {options.from_user, password_in("TORC_FROM_AUTH")}, kSourceTimeout),
        .to = access_to(*to, {options.user, password_in("REDISCLI_AUTH")}, ServerSocket::kNoTimeout),
        .notes = kPositionFile,
        .snapshot = "torc-import.rdb",
        .noted_from = options.from,
        .noted_to = options.to};
    live.to.is_tool = true;
    const auto report = run_live(options, std::move(live));
    if (!report) {
        Error error = report.error();
        if (error.message.contains("NOAUTH") || error.message.contains("WRONGPASS"))
            error.message +=
                " The source's password is taken from TORC_FROM_AUTH, the target's from REDISCLI_AUTH";
        return fail(error);
    }
    fmt::print("Imported everything before offset {} of {}: {} commands, {} keys copied by value\n",
               report->position.offset, options.from, report->stream.commands, report->stream.copies);
    return report_losses(options, report->losses);
}

}  // namespace

int run_import(const std::vector<std::string>& arguments) {
    const auto options = parse_import_options(arguments);
    if (!options) return report_failure("import", options.error());
    return exit_code_of("import", options->from.empty() ? import_file(*options) : import_server(*options));
}

}  // namespace torc
