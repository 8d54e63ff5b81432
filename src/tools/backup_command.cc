// torc backup: copies a server or cluster into a local directory, and lists, verifies and prunes such copies.
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <optional>
#include <thread>

#include "base/io/thread_scheduling.h"
#include "cluster/wire/node_id.h"
#include "tools/backup/backup_check.h"
#include "tools/backup/backup_writer.h"
#include "tools/backup/moments.h"
#include "tools/command.h"
#include "tools/progress_bar.h"
#include "tools/quantity_arguments.h"
#include "tools/server_options.h"
#include "tools/stop_signal.h"

namespace torc {
namespace {
namespace backup_cc {

constexpr int64_t kDefaultEveryMs = 60'000, kDefaultBytesPerSecond = 100 << 20;

struct Options {
    std::string directory, user;
    std::vector<std::string> from;
    ServerOptions server;
    bool lists = false, verifies = false, follows = false;
    std::optional<int64_t> every_ms, keep_ms, bytes_per_second;
};

/// A unit is required: "--keep 7" must not delete all but the last seven seconds.
CommandLine::Setter duration_option(std::string name, std::optional<int64_t>& into_ms) {
    return [name = std::move(name), &into_ms](const std::string& value) -> Result<void> {
        constexpr int64_t kCenturyMs = int64_t{36'500} * 86'400'000;
        return set_argument(into_ms,
                            duration_argument(name, value, 1000, kCenturyMs, {.defaults_to_seconds = false}));
    };
}

Result<void> check_options(const Options& options) {
    const bool copies = !options.from.empty();
    if (options.directory.empty()) return usage_error("missing backup directory");
    if ((options.lists || options.verifies) &&
        (copies || options.keep_ms || options.lists == options.verifies))
        return usage_error("--list and --verify take no other option");
    if (!copies && (options.follows || options.bytes_per_second || !options.user.empty()))
        return usage_error("--follow, --rate and --user need --from");
    if (!copies && !options.lists && !options.verifies && !options.keep_ms)
        return usage_error("missing --from, --list, --verify or --keep");
    if (options.every_ms && !options.follows) return usage_error("--every needs --follow");
    return options.server.check_use();
}

Result<void> parse_options(const std::vector<std::string>& arguments, Options& options) {
    CommandLine line = torc_command_line();
    line.option("--from", [&options](const std::string& list) -> Result<void> {
        for (size_t at = 0, end = 0; end != std::string::npos; at = end + 1) {
            end = list.find(',', at);
            options.from.push_back(list.substr(at, end - at));
        }
        return {};
    });
    line.option("--user", options.user);
    line.flag("--list", options.lists);
    line.flag("--verify", options.verifies);
    line.flag("--follow", options.follows);
    line.option("--every", duration_option("--every", options.every_ms));
    line.option("--keep", duration_option("--keep", options.keep_ms));
    line.option("--rate", [&options](const std::string& value) -> Result<void> {
        return set_argument(options.bytes_per_second, size_argument("--rate", value, 0));
    });
    options.server.add_to(line);
    const auto operand = parse_operand(line, arguments);
    if (!operand) return fail(operand.error());
    options.directory = *operand;
    while (options.directory.size() > 1 && options.directory.ends_with('/')) options.directory.pop_back();
    return check_options(options);
}

std::string megabytes(uint64_t bytes) {
    return fmt::format("{:.1f} MB", static_cast<double>(bytes) / (1 << 20));
}

/// A bar on a terminal, and elsewhere a line every ten seconds.
class Progress {
  public:
    explicit Progress(std::string label) : label_(std::move(label)) {}

    void show(uint64_t done_bytes, uint64_t total_bytes) {
        constexpr int64_t kLineEveryNs = 10'000'000'000;
        const int64_t now_ns = system_clock().monotonic_ns();
        if (!bar_) {
            bar_.emplace(label_);
            line_at_ns_ = now_ns;
        }
        bar_->show(static_cast<double>(done_bytes) / static_cast<double>(std::max<uint64_t>(total_bytes, 1)));
        if (now_ns - line_at_ns_ < kLineEveryNs || ::isatty(STDERR_FILENO) == 1) return;
        line_at_ns_ = now_ns;
        fmt::print(stderr, "{}: {} of {}\n", label_, megabytes(done_bytes), megabytes(total_bytes));
    }
    /// Call it before printing anything else.
    void wipe() { bar_.reset(); }

  private:
    std::string label_;
    std::optional<ProgressBar> bar_;
    int64_t line_at_ns_ = 0;
};

// ---- --list and --verify

void print_windows(const std::vector<TimeWindow>& windows) {
    fmt::print("{}\n", windows.empty() ? "No time can be restored." : "Times that can be restored:");
    for (const TimeWindow& window : windows) {
        fmt::print("  {}{}\n", iso_time(window.from_ms),
                   window.from_ms == window.until_ms ? "" : " to " + iso_time(window.until_ms));
    }
}

void print_nodes(const Catalog& catalog) {
    std::map<uint64_t, const CatalogChain*> last;
    for (const CatalogChain& entry : catalog.chains) last[entry.node] = &entry;
    for (const auto& [node, entry] : last)
        fmt::print("{} at {}: copied up to {}\n", catalog.is_cluster ? "Node " + node_name(node) : "Server",
                   entry->address, iso_time(entry->chain.until_ms));
}

Result<int> inspect(const Options& options) {
    const auto catalog = load_catalog(posix_disk(), options.directory);
    if (!catalog) return fail(catalog.error());
    Progress progress("verify");
    const BackupFindings findings =
        check_backup(posix_disk(), options.directory, *catalog,
                     options.verifies ? CheckDepth::contents : CheckDepth::sizes,
                     [&progress](uint64_t done, uint64_t total) { progress.show(done, total); });
    progress.wipe();
    const std::vector<TimeWindow> windows = restorable_windows(findings.intact);
    for (const std::string& problem : findings.problems) fmt::print("{}\n", problem);
    if (findings.intact != *catalog)
        fmt::print(
            "Delete the files that have changed, and the next backup takes a new base if it needs one. "
            "The times below can still be restored with --skip-damaged.\n");
    print_nodes(*catalog);
    print_windows(windows);
    const std::string verdict = !findings.problems.empty()
                                    ? fmt::format(", {} DAMAGED", findings.problems.size())
                                : options.verifies ? ", all intact"
                                                   : "";
    fmt::print("{} files, {}{}\n", findings.files, megabytes(findings.bytes), verdict);
    return findings.problems.empty() && !windows.empty() ? 0 : kExitDamaged;
}

// ---- copying and pruning

/// New files and folders are for their owner alone, and for the group of a directory that only it may share.
void restrict_new_files(const std::string& directory) {
    struct stat status{};
    const bool is_for_group =
        ::stat(directory.c_str(), &status) == 0 && (status.st_mode & (S_IRGRP | S_IRWXO)) == S_IRGRP;
    const mode_t usual_mask = ::umask(S_IRWXG | S_IRWXO);
    if (is_for_group) ::umask(usual_mask | S_IRWXO);
}

/// Earlier releases have left the nodes' folders open to all users.
void restrict_old_folders(const std::string& directory) {
    namespace fs = std::filesystem;
    const auto catalog = load_catalog(posix_disk(), directory);
    if (!catalog) return;
    std::error_code ignored;  // some file systems have no modes
    for (const CatalogChain& chain : catalog->chains)
        fs::permissions(node_folder(directory, chain.node), fs::perms::others_all, fs::perm_options::remove,
                        ignored);
}

void print_summary(const BackupSummary& summary) {
    std::string line = fmt::format(
        "Backup of {}: {} of {} nodes, {} copied in {} files, {} reused", iso_time(summary.time_ms),
        summary.nodes, summary.nodes + summary.missing_nodes, megabytes(summary.counts.copied_bytes),
        summary.counts.copied_files, megabytes(summary.counts.reused_bytes));
    if (summary.removed_bytes != 0) line += fmt::format(", {} removed", megabytes(summary.removed_bytes));
    if (summary.has_damage) line += ". It has DAMAGED records or lacks files; --list names the files";
    if (summary.gap)
        line +=
            ". The history has a GAP before it: raise log-retention and log-retention-size, or back up more "
            "often";
    fmt::print("{}\n", line);
    std::fflush(stdout);
}

/// After a first success, errors are only reported: the servers may be restarting.
Result<int> run_backups(const Options& options, BackupWriter& writer, Progress& progress) {
    for (bool is_first = true;; is_first = false) {
        const int64_t next_ns =
            system_clock().monotonic_ns() + options.every_ms.value_or(kDefaultEveryMs) * 1'000'000;
        const auto summary = writer.run(options.keep_ms);
        progress.wipe();
        if (summary) print_summary(*summary);
        if (!summary && is_first && is_stopped)
            return fail(ErrorKind::refused, "interrupted; run the same command to continue");
        if (!summary && is_first) return fail(summary.error());
        if (!summary && !is_stopped) report_failure("backup", summary.error());
        if (!options.follows) return summary->has_damage || summary->gap ? kExitDamaged : 0;
        while (!is_stopped && system_clock().monotonic_ns() < next_ns) {
            std::this_thread::sleep_for(std::chrono::milliseconds(50));
            writer.keep_alive();
        }
        if (is_stopped) return 0;
    }
}

Result<int> write(const Options& options) {
    Progress progress("backup");
    CopyContext context{posix_disk(), system_clock(), options.directory, {}, {options.user, ""}};
    for (const std::string& from : options.from) {
        const auto address = options.server.address(from);
        if (!address) return fail(address.error());
        context.seeds.push_back(*address);
    }
    if (const char* password = std::getenv("REDISCLI_AUTH")) context.login.password = password;
    context.bytes_per_second =
        static_cast<uint64_t>(options.bytes_per_second.value_or(kDefaultBytesPerSecond));
    context.stop = &is_stopped;
    context.on_progress = [&progress](uint64_t done, uint64_t total) { progress.show(done, total); };
    context.on_warning = [&progress](const std::string& warning) {
        progress.wipe();
        fmt::print(stderr, "torc backup: {}\n", warning);
    };
    if (options.from.empty())
        if (const auto catalog = load_catalog(posix_disk(), options.directory); !catalog)
            return fail(catalog.error());
    restrict_new_files(options.directory);
    restrict_old_folders(options.directory);
    const auto writer = BackupWriter::open(context);
    if (!writer) return fail(writer.error());
    if (!options.from.empty()) {
        stop_at_signals();
        constexpr int kNiceness = 10;
        if (context.bytes_per_second != 0) schedule_behind_clients(kNiceness);
        return run_backups(options, **writer, progress);
    }
    const auto removed = (*writer)->prune(system_clock().wall_ms() - options.keep_ms.value_or(0));
    if (!removed) return fail(removed.error());
    fmt::print("{} removed\n", megabytes(*removed));
    return 0;
}

}  // namespace backup_cc
}  // namespace

int run_backup(const std::vector<std::string>& arguments) {
    backup_cc::Options options;
    if (const auto parsed = backup_cc::parse_options(arguments, options); !parsed)
        return report_failure("backup", parsed.error());
    return exit_code_of("backup", options.lists || options.verifies ? backup_cc::inspect(options)
                                                                    : backup_cc::write(options));
}

}  // namespace torc
