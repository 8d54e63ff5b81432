// The simulator's command line:
//
//   vopr --seed N [--seconds 20] [--verbose] [--no-faults] [--plain] [--no-finale] [--early-reaping]
//                 [--stalls]
//   vopr --seeds A..B [--jobs 2] [--first] [--for 60]
//                                               --first: ends with the first bad seed
//                                               --for: begins none after so many seconds
//   vopr --commit-seeds N ...                   as --seeds, with N seeds that the build's commit chooses
//   ... --nodes N                               starts with N machines, 3 to 5
//   ... --no-provisional                        all nodes of the new ring coordinate
//   ... --linearizable | --strict [--sharded]   checks histories for linearizability, at that level
//   ... --linearizable --transactions           the same with cross-shard transactions
//   ... --transactions                          cross-shard transactions on leaderless keys
//   ... --mutant NAME                           in builds with TORC_MUTANTS: with a planted fault
//
// Exit code 0: every seed was good. A seed that wasn't is printed with the line that replays it.
#include <fmt/format.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <climits>
#include <cstdlib>
#include <cstring>
#include <new>
#include <optional>
#include <sstream>
#include <string>
#include <vector>

#include "base/check.h"
#include "base/io/log.h"
#include "base/mutant.h"
#include "base/text/command_line.h"
#include "base/version.h"
#include "sim/lease_trial.h"
#include "sim/linearizable_trial.h"
#include "sim/trial.h"

namespace torc {
namespace {

constexpr int kSeedWasBad = 3;  // a child's exit code; sanitizers end with 1

struct Arguments {
    uint64_t first = 1, last = 1;
    unsigned jobs = 1;
    TrialOptions trial;
    std::optional<CheckedLevel> level;  // none: the trial of the leaderless levels
    bool attacks_leases = false;
    std::string mutant;
    bool log = false;
    bool stop_at_first = false;
    double most_seconds = 0;  // of real time; 0: as long as it takes
};

/// Of all jobs.
struct Totals {
    std::atomic<uint64_t> played{0};
    std::atomic<bool> has_bad_seed{false};
    std::array<std::atomic<uint64_t>, kFaultNames.size()> faults{};
    std::atomic<uint64_t> acknowledged{0}, refused{0}, in_doubt{0};
    std::atomic<uint64_t> histories{0}, violations{0}, undecided{0};
    std::array<std::atomic<uint64_t>, kExpectedErrors.size()> errors{};
    std::array<std::atomic<int64_t>, 2> longest_pauses_us{};

    void add(const TrialReport& report) {
        for (size_t i = 0; i < faults.size(); ++i) faults[i] += report.faults[i];
        for (size_t i = 0; i < errors.size(); ++i) errors[i] += report.errors[i];
        acknowledged += report.acknowledged;
        refused += report.refused;
        in_doubt += report.in_doubt;
        histories += report.histories;
        violations += report.violations;
        undecided += report.undecided;
        for (size_t i = 0; i < longest_pauses_us.size(); ++i) {
            int64_t known = longest_pauses_us[i];
            while (known < report.longest_pauses_us[i] &&
                   !longest_pauses_us[i].compare_exchange_weak(known, report.longest_pauses_us[i])) {
            }
        }
    }
};

template <class Number>
CommandLine::Setter number_into(Number& into) {
    return [&into](const std::string& value) {
        std::istringstream(value) >> into;
        return Result<void>();
    };
}

bool parse(int argc, char** argv, Arguments& arguments) {
    CommandLine line("see the usage");
    line.flag("--verbose", arguments.trial.verbose);
    line.flag("--no-faults", arguments.trial.faults, false);
    line.flag("--plain", arguments.trial.plain);
    line.flag("--no-finale", arguments.trial.finale, false);
    line.flag("--no-provisional", arguments.trial.provisional, false);
    line.flag("--early-reaping", arguments.trial.early_reaping);
    line.flag("--stalls", arguments.trial.stalls);
    line.flag("--linearizable", [&] { arguments.level = CheckedLevel::linearizable; });
    line.flag("--strict", [&] { arguments.level = CheckedLevel::strict; });
    line.flag("--leases", arguments.attacks_leases);
    line.flag("--sharded", arguments.trial.sharded);
    line.flag("--transactions", arguments.trial.transactions);
    line.flag("--first", arguments.stop_at_first);
    line.flag("--log", arguments.log);
    line.option("--jobs", number_into(arguments.jobs));
    line.option("--nodes", number_into(arguments.trial.nodes));
    unsigned seconds = UINT_MAX;
    line.option("--seconds", number_into(seconds));
    line.option("--for", number_into(arguments.most_seconds));
    line.option("--seed", [&](const std::string& value) {
        arguments.first = arguments.last = std::strtoull(value.c_str(), nullptr, 10);
        return Result<void>();
    });
    line.option("--seeds", [&](const std::string& value) -> Result<void> {
        char* end = nullptr;
        arguments.first = std::strtoull(value.c_str(), &end, 10);
        if (std::strncmp(end, "..", 2) != 0) return fail(ErrorKind::invalid, "--seeds takes A..B");
        arguments.last = std::strtoull(end + 2, nullptr, 10);
        return {};
    });
    line.option("--commit-seeds", [&](const std::string& value) {
        arguments.first = 1 + std::strtoull(kTorcCommit, nullptr, 16);
        arguments.last = arguments.first + std::strtoull(value.c_str(), nullptr, 10) - 1;
        return Result<void>();
    });
#ifdef TORC_MUTANTS
    line.option("--mutant", [&](const std::string& value) {
        enabled_mutant = arguments.mutant = value;
        return Result<void>();
    });
#endif
    if (!line.parse(std::vector<std::string>(argv + 1, argv + argc), 0)) return false;
    if (arguments.trial.transactions && !arguments.level) arguments.level = CheckedLevel::quorum;
    if (arguments.level) arguments.trial.seconds = kLinearizableTrialSeconds;
    if (seconds != UINT_MAX) arguments.trial.seconds = seconds;
    if (arguments.level && (arguments.trial.plain || arguments.trial.early_reaping)) return false;
    if (arguments.level ? arguments.attacks_leases : arguments.trial.sharded) return false;
    if (arguments.trial.transactions && arguments.level == CheckedLevel::strict) return false;
    if (const unsigned nodes = arguments.trial.nodes; nodes != 0)
        if (nodes < 3 || nodes > 5 || arguments.level || arguments.attacks_leases) return false;
    return arguments.jobs >= 1 && arguments.first <= arguments.last;
}

double seconds_since(std::chrono::steady_clock::time_point begin) {
    return std::chrono::duration<double>(std::chrono::steady_clock::now() - begin).count();
}

void print_failure(const Arguments& arguments, uint64_t seed, const std::vector<std::string>& wrong) {
    const TrialOptions& options = arguments.trial;
    std::string text = fmt::format("seed {} FAILED\n", seed);
    for (size_t i = 0; i < wrong.size() && i < 20; ++i) text += "  " + wrong[i] + "\n";
    text += fmt::format("replay: vopr --seed {} --seconds {}{}{}{}{}{}{}{}{}{}{} --verbose\n", seed,
                        options.seconds, options.nodes == 0 ? "" : fmt::format(" --nodes {}", options.nodes),
                        arguments.attacks_leases                  ? " --leases"
                        : !arguments.level                        ? ""
                        : arguments.level == CheckedLevel::quorum ? ""
                        : arguments.level == CheckedLevel::strict ? " --strict"
                                                                  : " --linearizable",
                        options.transactions ? " --transactions"
                        : options.sharded    ? " --sharded"
                                             : "",
                        options.faults ? "" : " --no-faults", options.plain ? " --plain" : "",
                        options.finale ? "" : " --no-finale", options.provisional ? "" : " --no-provisional",
                        options.early_reaping ? " --early-reaping" : "", options.stalls ? " --stalls" : "",
                        arguments.mutant.empty() ? "" : " --mutant " + arguments.mutant);
    fmt::print("{}", text);
    std::fflush(stdout);
}

bool run_seed(const Arguments& arguments, uint64_t seed, Totals& totals) {
    TrialOptions options = arguments.trial;
    options.seed = seed;
    const auto begin = std::chrono::steady_clock::now();
    const TrialReport report = arguments.level            ? run_linearizable_trial(options, *arguments.level)
                               : arguments.attacks_leases ? run_lease_trial(options)
                                                          : run_trial(options);
    totals.add(report);
    const double took = seconds_since(begin), simulated = static_cast<double>(report.simulated_us) / 1e6;
    if (options.verbose)
        fmt::print(
            "seed {}: {} commands ({} acknowledged, {} in doubt, {} refused), {} guarantees checked, "
            "{} frames, {} events, "
            "{:.1f} s simulated in {:.2f} s: {:.0f} x\n",
            seed, report.commands, report.acknowledged, report.in_doubt, report.refused, report.guarantees_checked,
            report.frames, report.events, simulated, took, simulated / took);
    if (report.wrong.empty()) return true;
    print_failure(arguments, seed, report.wrong);
    return false;
}

/// In a process of its own: a seed that crashes is named, and the next ones are played.
bool run_seed_apart(const Arguments& arguments, uint64_t seed, Totals& totals) {
    const pid_t child = fork();
    TORC_CHECK(child >= 0);
    if (child == 0) std::exit(run_seed(arguments, seed, totals) ? 0 : kSeedWasBad);
    int status = 0;
    waitpid(child, &status, 0);
    if (status != 0 && !(WIFEXITED(status) && WEXITSTATUS(status) == kSeedWasBad))
        print_failure(arguments, seed, {"the process crashed"});
    return status == 0;
}

/// Every jobs-th seed.
int run_share(const Arguments& arguments, unsigned share, Totals& totals) {
    const auto begin = std::chrono::steady_clock::now();
    for (uint64_t seed = arguments.first + share; seed <= arguments.last; seed += arguments.jobs) {
        if (arguments.most_seconds != 0 && seconds_since(begin) >= arguments.most_seconds) break;
        if (arguments.stop_at_first && totals.has_bad_seed) break;
        ++totals.played;
        const auto play = arguments.first == arguments.last ? run_seed : run_seed_apart;
        if (!play(arguments, seed, totals)) totals.has_bad_seed = true;
    }
    return totals.has_bad_seed ? 1 : 0;
}

/// Counts over all processes that are forked from now on.
Totals& shared_totals() {
    void* const memory =
        mmap(nullptr, sizeof(Totals), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    TORC_CHECK(memory != MAP_FAILED);
    return *new (memory) Totals;
}

void print_faults(const Totals& totals) {
    std::string text;
    for (size_t i = 0; i < kFaultNames.size(); ++i)
        text += fmt::format("{} {} {:.2f}",
                            i == 0               ? ":"
                            : i == kCommonFaults ? "\nwhere applicable:"
                                                 : ",",
                            kFaultNames[i],
                            static_cast<double>(totals.faults[i]) / static_cast<double>(totals.played));
    fmt::print("faults per seed{}\n", text);
}

void print_checked_histories(const Totals& totals, CheckedLevel level) {
    uint64_t faults = 0;
    for (const auto& count : totals.faults) faults += count;
    fmt::print("{} faults; {} operations acknowledged, {} refused, {} with an unknown outcome\n", faults,
               totals.acknowledged.load(), totals.refused.load(), totals.in_doubt.load());
    std::vector<std::string> errors;
    for (size_t i = 0; i < kExpectedErrors.size(); ++i)
        if (totals.errors[i] != 0) errors.push_back(fmt::format("{} {}", kExpectedErrors[i], totals.errors[i].load()));
    if (!errors.empty()) fmt::print("errors: {}\n", fmt::join(errors, ", "));
    if (level != CheckedLevel::quorum)
        fmt::print("longest pause at a healthy node: {} ms after a kill or stop, {} ms after a silent fault\n",
                   totals.longest_pauses_us[0] / 1000, totals.longest_pauses_us[1] / 1000);
    fmt::print("{} histories: {} violations, {} undecided\n", totals.histories.load(), totals.violations.load(),
               totals.undecided.load());
}

int run(int argc, char** argv) {
    Arguments arguments;
    if (!parse(argc, argv, arguments)) {
        fmt::print(
            stderr,
            "usage: vopr --seed N | --seeds A..B | --commit-seeds N [--jobs J] [--seconds S] [--for S]\n"
            "            [--verbose] [--log] [--no-faults] [--no-finale] [--no-provisional]\n"
            "            [--nodes 3..5] [--plain] [--early-reaping] [--stalls], or --leases,\n"
            "            or --linearizable | --strict [--sharded], or [--linearizable] --transactions\n");
        return 2;
    }
    set_log_level(arguments.log ? LogLevel::debug : LogLevel::nothing);
    const auto begin = std::chrono::steady_clock::now();
    Totals& totals = shared_totals();
    int result = 0;
    if (arguments.jobs == 1) {
        result = run_share(arguments, 0, totals);
    } else {
        std::vector<pid_t> children;
        for (unsigned share = 0; share < arguments.jobs; ++share) {
            const pid_t child = fork();
            if (child == 0) std::_Exit(run_share(arguments, share, totals));
            children.push_back(child);
        }
        for (const pid_t child : children) {
            int status = 0;
            waitpid(child, &status, 0);
            if (!WIFEXITED(status) || WEXITSTATUS(status) != 0) result = 1;
        }
    }
    if (totals.played > 1 || arguments.trial.verbose) print_faults(totals);
    if (arguments.level) print_checked_histories(totals, *arguments.level);
    if (arguments.attacks_leases) fmt::print("{} reads were served by leases\n", totals.acknowledged.load());
    if (arguments.first != arguments.last)
        fmt::print("{}seeds {} to {}: {}, {:.1f} s\n",
                   arguments.most_seconds == 0 ? "" : fmt::format("{} of the ", totals.played.load()), arguments.first,
                   arguments.last, result == 0 ? "all good" : "FAILED", seconds_since(begin));
    return result;
}

}  // namespace
}  // namespace torc

int main(int argc, char** argv) {
    return torc::run(argc, argv);
}
