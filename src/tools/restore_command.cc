// torc restore: the keys of one past moment, into a running server or cluster, or into an RDB file.
#include <fmt/format.h>
#include <malloc.h>

#include <algorithm>
#include <filesystem>

#include "base/io/log.h"
#include "base/memory/machine_limits.h"
#include "base/text/ascii.h"
#include "base/time.h"
#include "tools/backup/backup_check.h"
#include "tools/command.h"
#include "tools/history_source.h"
#include "tools/progress_bar.h"
#include "tools/quantity_arguments.h"
#include "tools/restore/file_restore.h"
#include "tools/restore/moment.h"
#include "tools/restore/server_restore.h"

namespace torc {
namespace {

constexpr uint64_t kDefaultRestoreMemory = 512 << 20, kMaxRestoreQueueBytes = 16 << 20;
constexpr std::chrono::seconds kTargetTimeout{300}, kTargetRetryTimeout{30};

class RestoreCommand {
  public:
    Result<int> run(const std::vector<std::string>& arguments);

  private:
    Result<void> parse(const std::vector<std::string>& arguments);
    void add_options(CommandLine& line);
    bool is_to_file() const { return to_.ends_with(".rdb") || to_.contains('/'); }
    Result<void> check_destination();
    Catalog intact_catalog();
    Error with_advice(Error error) const;
    bool accepts_earlier_moment() const;
    Result<void> check_dating(Lsn moment) const;
    Result<RestorePlan> plan();
    Result<RestoreReport> write(PastKeys& keys, const RestorePlan& plan);
    void say_moment(const RestorePlan& plan, const PastKeys& keys) const;

    HistorySource source_;
    std::string to_;
    Lsn wanted_ = kEndOfLog;
    bool wants_time_ = false;  // and not an LSN or the latest moment
    KeyFilter filter_;
    WriteRules rules_;
    FileRestore::FieldExpiry field_expiry_ = FileRestore::FieldExpiry::refuse;
    SetupMode setup_mode_ = SetupMode::automatic;
    ServerAccess target_;
    uint64_t memory_bytes_ = std::min(kDefaultRestoreMemory, usable_memory_bytes() / 4);
    bool skips_damaged_ = false, has_skipped_ = false, allows_earlier_ = false;
    const int64_t now_ms_ = system_clock().wall_ms();
};

/// By default, glibc keeps up to 64 MB of freed buffers for each thread.
void return_large_buffers() {
    constexpr int kLargeBytes = 2 << 20;
    (void)::mallopt(M_MMAP_THRESHOLD, kLargeBytes);
    (void)::mallopt(M_TRIM_THRESHOLD, 2 * kLargeBytes);
}

void RestoreCommand::add_options(CommandLine& line) {
    line.option("--to", to_);
    line.flag("--replace", rules_.replaces);
    line.flag("--delete-others", rules_.deletes_others);
    line.flag("--dry-run", rules_.is_dry_run);
    line.flag("--allow-earlier", allows_earlier_);
    line.flag("--skip-damaged", skips_damaged_);
    line.option("--memory", [this](const std::string& text) -> Result<void> {
        constexpr int64_t kMinBytes = 16 << 10;  // a smaller number lacks its unit
        return set_argument(memory_bytes_, size_argument("--memory", text, kMinBytes));
    });
    line.option("--at", [this](const std::string& text) -> Result<void> {
        const auto moment = parse_moment(text, now_ms_);
        if (!moment) return fail(moment.error());
        wanted_ = *moment;
        wants_time_ = !text.starts_with("lsn:");
        return {};
    });
    line.option("--match", [this](const std::string& pattern) {
        filter_.patterns.push_back(pattern);
        return Result<void>();
    });
    line.option("--db", [this](const std::string& text) -> Result<void> {
        filter_.db = parse_digits<DbId>(text);
        if (!filter_.db) return usage_error("--db takes a number from 0 to 255");
        return {};
    });
    line.option("--setup", [this](const std::string& value) -> Result<void> {
        if (value != "add" && value != "replace" && value != "skip")
            return usage_error("--setup takes add, replace or skip");
        setup_mode_ = value == "add"       ? SetupMode::add
                      : value == "replace" ? SetupMode::replace
                                           : SetupMode::skip;
        return {};
    });
    line.option("--field-expiry", [this](const std::string& value) -> Result<void> {
        if (value != "drop" && value != "keep") return usage_error("--field-expiry takes drop or keep");
        field_expiry_ = value == "drop" ? FileRestore::FieldExpiry::drop : FileRestore::FieldExpiry::keep;
        return {};
    });
}

Result<void> RestoreCommand::parse(const std::vector<std::string>& arguments) {
    CommandLine line = torc_command_line();
    add_options(line);
    if (auto parsed = source_.parse(line, arguments); !parsed) return parsed;
    if (to_.empty()) return usage_error("missing --to HOST:PORT or --to FILE.rdb");
    if (is_to_file() && rules_.deletes_others)
        return usage_error("--delete-others is for a server, not a file");
    if (is_to_file() && setup_mode_ != SetupMode::automatic)
        return usage_error("--setup is for a server, not a file");
    if (!is_to_file() && field_expiry_ != FileRestore::FieldExpiry::refuse)
        return usage_error("--field-expiry is for a file, not a server");
    return {};
}

/// Runs before the long steps, so that a mistake costs no time.
Result<void> RestoreCommand::check_destination() {
    if (is_to_file()) {
        std::error_code error;
        const auto status = std::filesystem::status(to_, error);
        if (!std::filesystem::exists(status)) return {};
        if (!std::filesystem::is_regular_file(status))
            return fail(ErrorKind::invalid, fmt::format("{} is not a regular file", to_));
        if (rules_.replaces) return {};
        return fail(ErrorKind::exists, fmt::format("{} exists; --replace overwrites it", to_));
    }
    const auto address = source_.server().address(to_);
    if (!address) return fail(address.error());
    target_ = access_to(*address, source_.login(), kTargetTimeout);
    target_.is_tool = true;
    target_.retry.timeout = kTargetRetryTimeout;
    return check_target(target_);
}

Error RestoreCommand::with_advice(Error error) const {
    if (error.kind == ErrorKind::corrupt && !skips_damaged_ && !source_.catalog().chains.empty())
        error.message += ". With --skip-damaged, other replicas or an earlier moment may do";
    return error;
}

Catalog RestoreCommand::intact_catalog() {
    BackupFindings findings;
    {
        ProgressBar bar("verify");
        findings = check_backup(posix_disk(), source_.directory(), source_.catalog(), CheckDepth::contents,
                                [&bar](uint64_t done, uint64_t total) {
                                    bar.show(static_cast<double>(done) / static_cast<double>(total));
                                });
    }
    for (const std::string& problem : findings.problems) fmt::print("{}\n", problem);
    has_skipped_ = !findings.problems.empty();
    return std::move(findings.intact);
}

bool RestoreCommand::accepts_earlier_moment() const {
    if (wanted_ == kEndOfLog || allows_earlier_ || rules_.is_dry_run || is_to_file()) return true;
    // No backup reaches "now", so that word asks for the latest moment. It must not set newer keys back.
    return wanted_ == lsn_at_end_of(now_ms_) && !rules_.replaces && !rules_.deletes_others;
}

Result<void> RestoreCommand::check_dating(Lsn moment) const {
    // The latest moment of a cluster is that of the logs which aren't ahead.
    const bool is_cluster = source_.catalog().is_cluster;
    const auto since_ms =
        wants_time_ || is_cluster ? misdated_since(source_.catalog(), ms_of_lsn(moment)) : std::nullopt;
    if (!since_ms) return {};
    const std::string problem =
        fmt::format("{} clock was set back, so this moment may lack the changes since {}{}",
                    is_cluster ? "the nodes'" : "the server's", time_text(*since_ms),
                    is_cluster ? ", or have a part of a transaction" : "");
    if (!allows_earlier_ && !rules_.is_dry_run && !is_to_file())
        return fail(ErrorKind::not_found,
                    problem + ". Nothing was changed. --allow-earlier accepts that" +
                        (is_cluster ? "" : ", and an LSN from `torc deletions` is exact"));
    fmt::print("Warning: {}\n", problem);
    return {};
}

Result<RestorePlan> RestoreCommand::plan() {
    constexpr int64_t kClocksDifferMs = 60'000;
    if (auto opened = source_.open_moment(ms_of_lsn(wanted_)); !opened) return fail(opened.error());
    const Catalog catalog = skips_damaged_ ? intact_catalog() : source_.catalog();
    const auto moment = reachable_moment(restorable_windows(catalog), wanted_);
    if (!moment) return fail(moment.error());
    // This is usually a wrong zone. The latest data would then have the very mistake that is to be undone.
    if (wanted_ != kEndOfLog && *moment < wanted_ && ms_of_lsn(wanted_) > now_ms_ + kClocksDifferMs)
        return fail(ErrorKind::invalid, fmt::format("{} is in the future: it is {} now",
                                                    time_text(ms_of_lsn(wanted_)), time_text(now_ms_)));
    if (*moment < wanted_ && !accepts_earlier_moment())
        return fail(
            ErrorKind::not_found,
            fmt::format("the history lacks {}, so nothing was changed. The last moment before it is {}; "
                        "--allow-earlier restores that one",
                        time_text(ms_of_lsn(wanted_)), time_text(ms_of_lsn(*moment))));
    if (const auto dated = check_dating(*moment); !dated) return fail(dated.error());
    auto planned = plan_restore(source_.directory(), catalog, *moment);
    if (planned && wanted_ != kEndOfLog) add_just_dropped_indexes(catalog, *planned);
    return planned;
}

void RestoreCommand::say_moment(const RestorePlan& plan, const PastKeys& keys) const {
    constexpr int64_t kUsualLeadMs = 2000;
    fmt::print("Reached:    {}{}\n", time_text(ms_of_lsn(plan.moment)),
               wanted_ != kEndOfLog && plan.moment < wanted_
                   ? ", the last moment before it that the history has"
                   : "");
    if (keys.last_change() != 0)
        fmt::print("The last change by then is dated {}\n", time_text(ms_of_lsn(keys.last_change())));
    if (ms_of_lsn(keys.last_change()) > system_clock().wall_ms() + kUsualLeadMs)
        fmt::print(
            "That is ahead of this machine's clock. If the server's clock was set back, its log dates the "
            "changes since then too late\n");
    for (const NodeId node : plan.missing)
        fmt::print(
            "The log of node {} doesn't reach this moment. Writes at level one that only it had are "
            "missing\n",
            node_name(node));
    std::fflush(stdout);
}

Result<RestoreReport> RestoreCommand::write(PastKeys& keys, const RestorePlan& plan) {
    ProgressBar bar(rules_.is_dry_run ? "compare" : "restore");
    const auto show = [&bar](double part) { bar.show(part); };
    if (is_to_file())
        return restore_into_file(
            keys, {to_, filter_, plan.functions, plan.indexes, field_expiry_, rules_.is_dry_run, now_ms_},
            show);
    const size_t queue_bytes = std::min(kMaxRestoreQueueBytes, memory_bytes_ / 8);
    auto report = restore_into_server(keys,
                                      {target_, filter_, rules_, plan.functions, plan.indexes, plan.setup,
                                       setup_mode_, source_.scratch(), queue_bytes},
                                      show);
    if (!report && !rules_.is_dry_run)
        report.error().message +=
            ". The target may have a part of the keys; it is safe to run the command again";
    return report;
}

Result<int> RestoreCommand::run(const std::vector<std::string>& arguments) {
    if (auto parsed = parse(arguments); !parsed) return fail(parsed.error());
    if (auto checked = check_destination(); !checked) return fail(checked.error());
    fmt::print("Understood: {}\n",
               wanted_ == kEndOfLog ? "the latest moment" : time_text(ms_of_lsn(wanted_)));
    std::fflush(stdout);
    set_log_level(LogLevel::nothing);  // the engine logs to standard output, and the report has its findings
    return_large_buffers();
    const auto planned = plan();
    if (!planned) return fail(with_advice(planned.error()));
    auto keys = [&] {
        ProgressBar bar("open");
        const int64_t now_ms = system_clock().wall_ms();
        const ValueTerms terms{std::min(ms_of_lsn(planned->moment), now_ms), now_ms, is_to_file()};
        return PastKeys::open(*planned, source_.scratch(), terms, memory_bytes_,
                              [&bar](double part) { bar.show(part); });
    }();
    if (!keys) return fail(with_advice(keys.error()));
    say_moment(*planned, *keys);
    const auto report = write(*keys, *planned);
    if (!report) return fail(report.error());

    for (const std::string& line : report->lines(rules_.is_dry_run)) fmt::print("{}\n", line);
    if (setup_mode_ != SetupMode::skip && filter_.takes_all())
        for (const std::string& line : lacking_setup(planned->setup, is_to_file())) fmt::print("{}\n", line);
    const std::vector<std::string> losses = keys->losses();
    for (const std::string& loss : losses) fmt::print("Keys may be missing or outdated: {}\n", loss);
    if (!losses.empty() && rules_.deletes_others) fmt::print("So no other keys are deleted\n");
    if (rules_.is_dry_run) fmt::print("Nothing was changed (--dry-run)\n");
    const bool is_whole = !has_skipped_ && losses.empty() && report->damaged.count == 0 &&
                          report->refused.count == 0 && report->setup_refused.count == 0;
    return is_whole ? 0 : kExitDamaged;
}

}  // namespace

int run_restore(const std::vector<std::string>& arguments) {
    auto done = RestoreCommand().run(arguments);
    if (done) return *done;
    std::string& message = done.error().message;
    if (message.contains("NOAUTH") || message.contains("WRONGPASS"))
        if (!message.contains("REDISCLI_AUTH")) message += " The password is taken from REDISCLI_AUTH";
    return exit_code_of("restore", done);
}

}  // namespace torc
