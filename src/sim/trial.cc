#include "sim/trial.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>

#include "node/local/core/node_core.h"
#include "sim/checkers.h"
#include "sim/cluster_probes.h"
#include "sim/freeze_race.h"
#include "sim/guarantee_checks.h"
#include "sim/mixed_checks.h"
#include "sim/nemesis.h"
#include "sim/observer.h"
#include "sim/sim_cluster.h"
#include "sim/workload.h"

namespace torc {
namespace {

constexpr int64_t kSecondUs = 1'000'000;
constexpr int64_t kFormUs = 60 * kSecondUs;
constexpr int64_t kHealUs = 120 * kSecondUs;
constexpr int64_t kBeforeTakeoverUs = 2 * kSecondUs;
constexpr int64_t kLookUs = 100'000;
constexpr size_t kMostSiblings = 40;

/// What came later decides by random numbers of its own, so that old seeds can be played as they were.
class Extras {
  public:
    explicit Extras(const TrialOptions& options) : rng_(options.seed * 104729 + 7) {
        reaps_eagerly = !options.early_reaping && !options.plain && options.seed % 5 == 0;
        early_reaping = options.early_reaping || reaps_eagerly || (!options.plain && options.seed % 5 == 3);
        workload.deletes_once = early_reaping;
        workload.has_json = !options.plain && options.seed % 4 == 2;
        has_cluster_client = options.provisional && !options.plain && options.seed % 13 < 6;
        if (options.plain || rng_.one_in(4)) return;
        workload.once_clients = 1;
        more_faults = true;
        sloppy_quorum = !rng_.one_in(4);
        always_sloppy = sloppy_quorum && options.seed % 16 == 12;
        datacenters = rng_.one_in(5) ? 2 : 1;
        little_memory = options.seed % 7 == 0;
        one_coordinator = options.seed % 8 == 1;
        workload.mixes_slots = options.seed % 4 == 1;
        fewer_copies = rng_.one_in(6);
        workload.two_databases = options.seed % 3 == 2;
        workload.collecting_clients = 2;
        workload.mixing_clients = 2;
        if (!rng_.one_in(2)) return;
        threads = 2 + static_cast<unsigned>(rng_.below(2));
        // What one thread can't send for a moment shows in keys that nobody touches again.
        workload.once_clients = 2;
        workload.once_think_us = 25'000;
    }

    std::vector<std::string> directives() const {
        if (always_sloppy) return {"--sloppy-quorum", "yes"};
        return {};
    }

    Workload::Options workload;
    bool early_reaping = false;
    bool reaps_eagerly = false;  // by the default setting, without its threshold
    bool more_faults = false;
    bool sloppy_quorum = true;
    bool always_sloppy = false;  // `sloppy-quorum yes` instead of the default
    unsigned datacenters = 1;
    /// What expires (x:*) may be evicted, no other key may; the rest moves to the disk, and into tables.
    bool little_memory = false;
    bool fewer_copies = false;
    bool one_coordinator = false;  // at first; operators change it now and then
    bool has_cluster_client = false;  // it ends the provisional ring before the workload starts
    unsigned threads = 1;  // of each node, with links of their own

  private:
    Rng rng_;
};

/// For a stream entry without fields it returns a text that no client wrote, so that the checks fail.
std::string first_field_of(const ReplyTree& entry) {
    const std::vector<ReplyTree>& fields = entry.items.at(1).items;
    return fields.empty() ? "no-fields-in-" + entry.items[0].text : fields[0].text;
}

class Trial {
  public:
    explicit Trial(const TrialOptions& options)
        : options_(options),
          rng_(options.seed * 7919),
          extras_(options),
          always_sync_(rng_.one_in(2)),
          only_deaths_(options.faults && rng_.one_in(4) && options.nodes <= 3),
          short_horizon_(rng_.one_in(3) && !extras_.early_reaping),
          cluster_({.seed = options.seed,
                    .always_sync = always_sync_,
                    .horizon_seconds = short_horizon_ ? 3 : 86400,
                    .verbose = options.verbose,
                    .datacenters = extras_.datacenters,
                    .sloppy_quorum = extras_.sloppy_quorum,
                    .evicts = extras_.little_memory,
                    .fewer_copies = extras_.fewer_copies,
                    .threads = extras_.threads,
                    .one_coordinator = extras_.one_coordinator,
                    .early_reaping = extras_.early_reaping && !extras_.reaps_eagerly,
                    .reaps_eagerly = extras_.reaps_eagerly,
                    .varies_paging = !extras_.workload.has_json,
                    .directives = extras_.directives(),
                    .is_provisional = options.provisional && !options.plain}),
          workload_(cluster_, extras_.workload, rng_.next()),
          nemesis_(cluster_, workload_.calm,
                   {.always_sync = always_sync_,
                    .only_deaths = only_deaths_,
                    .old_copies = !short_horizon_,
                    .more = extras_.more_faults,
                    .datacenters = extras_.datacenters,
                    .guests = extras_.threads > 1,
                    .changes_coordinators = extras_.workload.mixes_slots,
                    .changes_factor = !options.plain && options.seed % 11 == 7,
                    .early_reaping = extras_.early_reaping,
                    .stalls = options.stalls},
                   rng_.next()),
          observer_(cluster_, always_sync_, only_deaths_ && extras_.datacenters == 1) {
        for (const std::string& key : workload_.keys()) observer_.watch(key);
        workload_.on_acknowledged = [this](const HistoryOp& op) { observer_.acknowledged(op); };
        workload_.on_new_key = [this](const std::string& key) { observer_.watch(key); };
        if (!options.plain && extras_.datacenters == 1 && !extras_.always_sloppy) add_guarantee_checks();
    }

    TrialReport run() {
        cluster_.say(fmt::format(
            "appendfsync {}, {}tombstones kept {}{}{}{}{}{}{}{}", always_sync_ ? "always" : "everysec",
            only_deaths_ ? "process crashes only, " : "",
            extras_.early_reaping ? "for some GC epochs"
            : short_horizon_      ? "3 s"
                                  : "a day",
            extras_.datacenters == 1 ? "" : ", two datacenters",
            extras_.always_sloppy   ? ", sloppy quorums for all writes"
            : extras_.sloppy_quorum ? ""
                                    : ", strict quorums",
            extras_.little_memory ? ", little memory" : "",
            extras_.fewer_copies ? ", some keys with two replicas" : "",
            extras_.one_coordinator        ? ", one coordinator"
            : extras_.workload.mixes_slots ? ", automatic switches"
                                           : "",
            extras_.workload.two_databases ? ", two databases" : "",
            extras_.threads == 1 ? "" : fmt::format(", {} threads", extras_.threads)));
        if (form()) work();
        if (report_.wrong.empty() && has_freeze_races()) freeze_races();
        observer_.judge(workload_.history());
        report_.wrong.insert(report_.wrong.begin(), observer_.wrong().begin(), observer_.wrong().end());
        report_.log = cluster_.log;
        for (const HistoryOp& op : workload_.history()) {
            ++report_.commands;
            report_.acknowledged += op.outcome == HistoryOp::Outcome::acknowledged ? 1 : 0;
            report_.in_doubt += op.outcome == HistoryOp::Outcome::in_doubt ? 1 : 0;
            report_.refused += op.outcome == HistoryOp::Outcome::refused ? 1 : 0;
        }
        report_.faults = nemesis_.counts();
        report_.events = cluster_.events.count();
        report_.frames = cluster_.net.frames();
        report_.simulated_us = cluster_.events.now_us();
        return std::move(report_);
    }

  private:
    bool wrong(std::string text) {
        report_.wrong.push_back(std::move(text));
        return false;
    }

    void add_guarantee_checks() {
        const Workload::Options& clients = extras_.workload;
        const WalkCheck::Options walks{.databases = clients.once_clients == 0 ? 0u : clients.two_databases ? 2u : 1u,
                                       .fewer_copies = extras_.fewer_copies,
                                       .sloppy_quorum = extras_.sloppy_quorum};
        const GuaranteeChecks::Options options{
            .always_sync = always_sync_,
            .scenarios = {.evicts = extras_.little_memory, .has_json = clients.has_json},
            .walks = walks};
        guarantees_.emplace(cluster_, workload_.history(), options, ~options_.seed);
    }

    void tend() {
        nemesis_.tend();
        if (guarantees_) guarantees_->step(nemesis_);
    }

    void stop_clients() {
        workload_.stop();
        if (guarantees_) guarantees_->stop();
        const auto are_idle = [this] { return workload_.idle() && (!guarantees_ || guarantees_->is_idle()); };
        for (int i = 0; i < 300 && !are_idle(); ++i) cluster_.run_for(kLookUs);
        if (!are_idle()) wrong("a client still waits for its reply");
    }

    void judge_guarantees() {
        GuaranteeFindings findings = guarantees_->finish();
        report_.guarantees_checked = findings.checked;
        for (std::string& text : findings.wrong) wrong(std::move(text));
    }

    void check_pages() {
        std::vector<std::string> keys = workload_.collections();
        if (guarantees_) std::ranges::copy(guarantees_->collections(), std::back_inserter(keys));
        for (std::string& text : check_that_pages_go(cluster_, std::move(keys))) wrong(std::move(text));
    }

    bool wait_for_quiet(int64_t most_us, const std::string& what) {
        std::string why;
        for (const int64_t end = cluster_.events.now_us() + most_us; cluster_.events.now_us() < end;) {
            cluster_.run_for(kLookUs);
            tend();
            if (cluster_.is_quiet(&why)) return true;
        }
        return wrong(fmt::format("{}: not quiet after {} s: {}", what, most_us / kSecondUs, why));
    }

    bool form() {
        const unsigned drawn = 3 + (options_.faults && !only_deaths_ ? static_cast<unsigned>(rng_.below(3)) : 0);
        const unsigned machines = options_.nodes != 0 ? options_.nodes : drawn;
        if (auto started = cluster_.start_first(machines); !started) return wrong(started.error().message);
        if (!wait_for_quiet(kFormUs, "forming")) return false;
        if (extras_.has_cluster_client) {
            cluster_.machine(0).process->control().end_provisional("A client has read the slot map");
            cluster_.run_for(kSecondUs);
            if (!wait_for_quiet(kFormUs, "after a client has read the slot map")) return false;
        }
        cluster_.say("the cluster is up");
        return true;
    }

    /// Chance seldom isolates a node for long enough to make its copy stale. The other clients start afterwards.
    bool open_with_takeover() {
        const auto run_until = [this](int64_t end_us) {
            while (cluster_.events.now_us() < end_us) {
                cluster_.run_for(kLookUs);
                tend();
            }
        };
        run_until(cluster_.events.now_us() + kBeforeTakeoverUs);
        run_until(nemesis_.isolate_minority());
        return wait_for_quiet(kHealUs, "after the first takeover");
    }

    void work() {
        if (guarantees_) guarantees_->start();
        if (guarantees_ && options_.faults && !open_with_takeover()) return;
        workload_.start();
        const bool has_finale = options_.faults && options_.finale && !options_.plain;
        const int64_t by_chance_us = options_.seconds * kSecondUs * (has_finale ? 3 : 4) / 4;
        for (int64_t end = cluster_.events.now_us() + by_chance_us; cluster_.events.now_us() < end;) {
            cluster_.run_for(kLookUs);
            if (extras_.little_memory) press_memory(cluster_);
            if (options_.faults) nemesis_.step();
            tend();
        }
        if (options_.faults) nemesis_.heal();
        if (has_finale) finale();
        cluster_.say("healed");
        cluster_.run_for(kSecondUs / 2);
        stop_clients();
        if (!wait_for_quiet(kHealUs, "healing")) return;
        cluster_.say("quiet");
        std::string differs;
        for (int i = 0; i < 300; ++i) {
            cluster_.run_for(kLookUs);
            differs = unequal_shards(cluster_, kAllOwners);
            if (differs.empty() && extras_.fewer_copies) differs = unequal_shards(cluster_, 2);
            if (differs.empty()) break;
        }
        if (!differs.empty()) wrong("replicas are not equal after healing: " + differs);
        if (std::string why = miscounted_shards(cluster_); !why.empty()) wrong(std::move(why));
        judge();
        if (guarantees_) judge_guarantees();
        if (extras_.workload.mixing_clients == 0) return;
        for (std::string& text : check_mixed_keys(cluster_)) wrong(std::move(text));
        if (report_.wrong.empty()) check_pages();
    }

    void finale() {
        cluster_.say("finale");
        observer_.expect_any_fault();
        while (nemesis_.step_finale()) {
            cluster_.run_for(kLookUs);
            if (extras_.little_memory) press_memory(cluster_);
            tend();
        }
        nemesis_.heal();
    }

    /// With two datacenters a key has two coordinators by design.
    bool has_freeze_races() const {
        return options_.faults && !options_.plain && options_.seed % 3 == 1 && extras_.datacenters == 1;
    }

    /// After all else has been judged, so that a seed's history doesn't depend on them.
    void freeze_races() {
        observer_.expect_any_fault();
        for (int n = 0; n < 2 && wait_for_quiet(kHealUs, "before a freeze race"); ++n) {
            const auto drawn_us = [this](uint64_t from_ms, uint64_t to_ms) {
                return static_cast<int64_t>(from_ms * 1000 + rng_.below((to_ms - from_ms) * 1000));
            };
            const FreezeRace race{.freeze_us = drawn_us(400, 700),
                                  .unnoticed = rng_.one_in(3),
                                  .second_freeze_us = n == 0 ? 0 : drawn_us(400, 600),
                                  .most_delay_us = drawn_us(0, 10)};
            for (std::string& text : run_freeze_race(cluster_, fmt::format("race{}", n), race).wrong)
                wrong(std::move(text));
        }
    }

    void judge() {
        FinalValues values;
        for (const std::string& key : workload_.keys()) {
            for (unsigned i = 0; i < cluster_.size(); ++i) {
                if (cluster_.machine(i).process == nullptr || cluster_.machine(i).gone) continue;
                ReplyTree reply;
                if (!Workload::ask(cluster_, i, {"TORC.GET", key}, reply) || reply.kind != '*') {
                    wrong(fmt::format("TORC.GET {} at machine {} after healing: {}", key, i, reply.text));
                    continue;
                }
                std::vector<std::string>& found = values[key];
                for (size_t n = 1; n < reply.items.size(); ++n) found.push_back(reply.items[n].text);
                break;
            }
        }
        read_collections(values);
        for (std::string& text : check_history(workload_.history(), values, kMostSiblings))
            wrong(std::move(text));
        for (const auto& [key, found] : values) {
            std::string line;
            for (const std::string& value : found) line += " " + value;
            cluster_.say(key + ":" + line);
        }
        if (options_.verbose)
            for (const HistoryOp& op : workload_.history()) fmt::print("  {}\n", describe(op));
    }

    /// Elements, in their order, as every machine has them.
    void read_collections(FinalValues& values) {
        for (const std::string& key : workload_.collections()) {
            const std::map<char, std::vector<std::string>> reads = {{'l', {"LRANGE", key, "0", "-1"}},
                                                                    {'h', {"HKEYS", key}},
                                                                    {'s', {"SMEMBERS", key}},
                                                                    {'z', {"ZRANGE", key, "0", "-1"}},
                                                                    {'t', {"XRANGE", key, "-", "+"}},
                                                                    {'f', {"HVALS", key}},
                                                                    {'m', {"ZMSCORE", key, "member"}}};
            for (unsigned i = 0; i < cluster_.size(); ++i) {
                if (cluster_.machine(i).process == nullptr || cluster_.machine(i).gone) continue;
                ReplyTree reply;
                if (!Workload::ask(cluster_, i, reads.at(key[0]), reply) || reply.kind != '*') {
                    wrong(fmt::format("{} can't be read at machine {} after healing: {}", key, i, reply.text));
                    continue;
                }
                std::vector<std::string> found;
                for (const ReplyTree& item : reply.items)
                    found.push_back(key[0] == 't' ? first_field_of(item) : item.text);
                if (key[0] == 'h' || key[0] == 's') std::ranges::sort(found);
                const auto [at, first] = values.emplace(key, found);
                if (!first && at->second != found)
                    wrong(fmt::format("machine {} has a different {} than the others", i, key));
            }
        }
    }

    const TrialOptions options_;
    Rng rng_;
    const Extras extras_;
    const bool always_sync_, only_deaths_, short_horizon_;
    SimCluster cluster_;
    Workload workload_;
    Nemesis nemesis_;
    Observer observer_;
    std::optional<GuaranteeChecks> guarantees_;
    TrialReport report_;
};

}  // namespace

TrialReport run_trial(const TrialOptions& options) {
    return Trial(options).run();
}

}  // namespace torc
