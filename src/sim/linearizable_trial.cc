#include "sim/linearizable_trial.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "control/control_plane.h"
#include "node/local/core/node_core.h"
#include "sim/availability_check.h"
#include "sim/cluster_probes.h"
#include "sim/leaderless_transactions.h"
#include "sim/nemesis.h"
#include "sim/single_faults.h"
#include "sim/staged_faults.h"
#include "sim/verifying_clients.h"
#include "verify/counterexample.h"
#include "verify/verify_tally.h"

namespace torc {
namespace {
namespace linearizable_trial_cc {

constexpr const char* kPrefix = "v:";
constexpr unsigned kClients = 12;
constexpr int64_t kRecoveryUs = 120 * kSecond;

enum class FaultMix : uint8_t { single, staged, overlapping };
constexpr std::string_view kFaultMixNames[] = {"one fault at a time", "staged faults", "overlapping faults"};

/// The configuration of a seed.
struct Setup {
    Setup(const TrialOptions& options, CheckedLevel level, Rng& rng) {
        mix = options.seed % 5 == 0   ? FaultMix::single
              : options.seed % 5 == 1 ? FaultMix::staged
                                      : FaultMix::overlapping;
        // The staged faults aim at leaders.
        if (level == CheckedLevel::quorum && mix == FaultMix::staged) mix = FaultMix::single;
        const bool has_nemesis = mix == FaultMix::overlapping;
        is_sharded = options.sharded || options.seed % 16 == 2;  // 1,024 groups take ten times the CPU
        machines = rng.one_in(3) ? 5 : 3;
        replicas = machines == 5 && rng.one_in(2) ? 5 : 3;
        datacenters = machines == 5 && replicas == 3 && has_nemesis && rng.one_in(3) ? 2 : 1;
        threads = rng.one_in(2) ? 1 : 2 + static_cast<unsigned>(rng.below(2));
        always_sync = rng.one_in(2);
        has_little_memory = rng.one_in(4);
        pace = 1 + static_cast<int64_t>(rng.below(3));
        regroups = rng.one_in(2) && is_sharded && has_nemesis;
        has_finale = rng.one_in(6) && options.finale && options.faults && has_nemesis;
        has_leases = options.seed % 4 == 0 && has_nemesis;
        has_transactions = options.transactions;
        if (!has_transactions) return;
        // Four nodes may shrink to three, which then switch to one coordinator.
        machines = std::max(machines, 4U);
        replicas = 3;
        datacenters = 1;
        is_sharded = regroups = false;
        colocates = options.seed % 2 == 1;
        switches_level = options.seed / 10 % 8 != 0;  // growing takes as much CPU as all the faults
        if (level == CheckedLevel::quorum) switches_level = has_leases = false;
    }

    SimCluster::Options cluster_options(const TrialOptions& options, CheckedLevel level) const {
        SimCluster::Options result{.seed = options.seed,
                                   .always_sync = always_sync,
                                   .verbose = options.verbose,
                                   .datacenters = datacenters,
                                   .evicts = has_little_memory,
                                   .threads = threads,
                                   .waits_for_groups = true,
                                   .is_provisional = options.provisional};
        result.directives = {"--cluster-coordinators",
                             has_transactions ? "auto"
                             : is_sharded     ? "all"
                                              : "one",
                             "--replication-factor", std::to_string(replicas)};
        if (has_leases)
            result.directives.insert(result.directives.end(), {"--linearizable-read-leases", "yes"});
        if (level == CheckedLevel::strict)
            result.directives.insert(result.directives.end(), {"--key-policy", kPrefix, "strict=yes"});
        else if (level == CheckedLevel::linearizable && !switches_level)
            result.founder_directives = {"--cluster-linearizable", "yes"};
        return result;
    }

    verify::KeyRotation::Options rotation_options(CheckedLevel level) const {
        const verify::KeyRotation::Options result{.prefix = kPrefix,
                                                  .hash_tags = is_sharded,
                                                  .is_sharded = has_transactions,
                                                  .operations_per_set = 60};
        return level == CheckedLevel::quorum ? for_leaderless_keys(result) : result;
    }

    std::string describe() const {
        return fmt::format(
            "{} machines, {} replicas, {}, appendfsync {}, {} threads, {}{}{}{}", machines, replicas,
            colocates          ? "transactions and co-location"
            : has_transactions ? "transactions"
            : is_sharded       ? "sharded"
                               : "one coordinator",
            always_sync ? "always" : "everysec", threads, kFaultMixNames[static_cast<size_t>(mix)],
            datacenters == 1 ? "" : ", two datacenters", has_little_memory ? ", little memory" : "",
            has_leases ? ", leases" : "");
    }

    unsigned machines = 3, replicas = 3, datacenters = 1, threads = 1;
    int64_t pace = 1;
    bool has_leases = false, has_transactions = false;
    FaultMix mix = FaultMix::overlapping;
    bool is_sharded = false, always_sync = false;
    bool has_little_memory = false, has_finale = false;
    bool regroups = false;   // an operator asks for one coordinator during the run
    bool colocates = false;  // an operator keeps adding and removing rules for the keys in use
    /// The ring is sharded before its keys become linearizable. Otherwise it grows under load.
    bool switches_level = false;
};

class LinearizableTrial {
  public:
    LinearizableTrial(const TrialOptions& options, CheckedLevel level)
        : options_(options),
          level_(level),
          rng_(options.seed * 6151 + 11),
          setup_(options, level, rng_),
          cluster_(setup_.cluster_options(options, level)),
          rotation_(setup_.rotation_options(level), rng_.next()),
          clients_(cluster_, rotation_, rng_.next(),
                   [this](const auto& operation) { on_operation(operation); }),
          nemesis_(cluster_, calm_,
                   {.always_sync = setup_.always_sync,
                    .old_copies = false,
                    .more = true,
                    .datacenters = setup_.datacenters,
                    .guests = true,
                    .changes_coordinators = setup_.regroups,
                    .changes_factor = options.seed % 11 == 7,
                    .pace = setup_.pace},
                   rng_.next()),
          single_faults_(cluster_, rng_.next()),
          staged_faults_(cluster_, setup_.always_sync, rng_.next()),
          availability_(setup_.has_little_memory) {}

    TrialReport run() {
        cluster_.say(setup_.describe());
        if (form()) {
            work();
            if (recover() && level_ != CheckedLevel::strict) check_replicas();
            read_and_delete_keys();
        }
        return make_report();
    }

  private:
    bool has_faults(FaultMix mix) const { return options_.faults && setup_.mix == mix; }

    void on_operation(const verify::RecordedOperation& operation) {
        tally_.count(operation);
        if (!cluster_.machine(operation.source.node).gone) availability_.check(operation);
        if (options_.verbose && verify::has_failed(operation))
            cluster_.say(
                fmt::format("client {} at machine {}: {}, sent at {:.4f}: {}", operation.source.client,
                            operation.source.node, operation.request.kind->name,
                            static_cast<double>(operation.invoked_us) / 1e6, operation.result.error));
    }

    /// Runs to the next tick, calls `strike`, and ends the faults whose time is up.
    void tick(const std::function<void()>& strike = nullptr) {
        cluster_.run_for(kFaultTickUs - cluster_.events.now_us() % kFaultTickUs);
        clients_.tick();
        if (strike) strike();
        nemesis_.tend();
        single_faults_.step(strike && has_faults(FaultMix::single));
        staged_faults_.step(strike && has_faults(FaultMix::staged));
        note_health();
        const int64_t until_us = cluster_.events.now_us() + kFaultTickUs;
        if (const auto& fault = single_faults_.current()) {
            availability_.excuse(fault->machine, until_us);
            if (fault->is_silent) availability_.note_silent_fault(until_us);
        } else if (staged_faults_.is_active() || (calm_ == 0 && setup_.mix != FaultMix::single) ||
                   (has_faults(FaultMix::overlapping) && sees_full_disk())) {
            for (unsigned i = 0; i < cluster_.size(); ++i) availability_.excuse(i, until_us);
        }
    }

    const FaultCounts& fault_counts() const {
        return setup_.mix == FaultMix::single   ? single_faults_.counts()
               : setup_.mix == FaultMix::staged ? staged_faults_.counts()
                                                : nemesis_.counts();
    }

    /// A healthy period begins when the cluster is quiet, and ends with the next fault. It outlasts an
    /// operator's changes.
    void note_health() {
        const int64_t now_us = cluster_.events.now_us();
        const bool is_healthy = !healthy_.empty() && healthy_.back().until_us == SimPeriod::kForever;
        const bool has_struck = std::exchange(faults_seen_, fault_counts()) != fault_counts();
        if (is_healthy && has_struck) healthy_.back().until_us = now_us;
        if (!is_healthy && !has_struck && calm_ != 0 && !single_faults_.current())
            healthy_.push_back({now_us});
    }

    /// A node notices that its disk has room again only at its next maintenance step, up to 200 ms later.
    bool sees_full_disk() {
        for (unsigned i = 0; i < cluster_.size(); ++i) {
            SimProcess* const process = cluster_.machine(i).process.get();
            if (process != nullptr && !process->node().loading() &&
                process->node().core().store->log().growth(1) == Log::Growth::refused)
                return true;
        }
        return false;
    }

    /// `obstacle` returns "" once the wait is over.
    bool wait_for(std::string_view goal, const std::function<std::string()>& obstacle) {
        const int64_t end_us = cluster_.events.now_us() + kRecoveryUs;
        std::string why;
        while (!(why = obstacle()).empty() && cluster_.events.now_us() < end_us) tick();
        if (!why.empty())
            wrong_.push_back(fmt::format("{} after {} s: {}", goal, kRecoveryUs / kSecond, why));
        return why.empty();
    }

    std::string unrest() {
        std::string why =
            single_faults_.current() || staged_faults_.is_active() ? "a fault has not ended" : "";
        cluster_.is_quiet(&why);
        return why;
    }

    bool form() {
        if (const auto started = cluster_.start_first(setup_.machines); !started) {
            wrong_.push_back(started.error().message);
            return false;
        }
        if (!wait_for("the cluster has not formed", [this] { return unrest(); })) return false;
        cluster_.say("the cluster is up");
        return !setup_.switches_level || switch_level();
    }

    bool switch_level() {
        std::string reply;
        SimConnection admin(cluster_, 0, 1, [&](const std::string& bytes) { reply += bytes; });
        admin.send("TORC.RING LINEARIZABLE ADD \"\"\r\n");
        return wait_for("the keys are not linearizable",
                        [&] { return reply == "+OK\r\n" ? unrest() : "the reply is " + reply; });
    }

    /// Memory is short for two ticks in ten. There is so little data that a lasting limit would refuse most
    /// writes.
    void limit_memory() {
        if (!setup_.has_little_memory) return;
        const int64_t phase = cluster_.events.now_us() / kFaultTickUs % 10;
        if (phase < 2) press_memory(cluster_);
        if (phase == 2) release_memory(cluster_);
    }

    /// The ring was founded with one coordinator, and has taken spares. It grows under the clients' load.
    void shard_ring() {
        SimConnection admin(cluster_, 0, 1, [](const std::string& /*reply*/) {});
        admin.send("TORC.RING COORDINATORS AUTO\r\n");
        wait_for("the ring is not sharded", [this] {
            for (unsigned i = 0; i < cluster_.size(); ++i)
                availability_.excuse(i, cluster_.events.now_us() + kFaultTickUs);
            return cluster_.machine(0).process->cluster().topology()->ring->state().has_spares()
                       ? "it has spares"
                       : unrest();
        });
        if (tally_.refused != 0) wrong_.emplace_back("commands were refused while the ring grew");
        cluster_.say("the ring is sharded");
    }

    /// Gives the keys of some models a random slot, and takes the rules of the others away.
    void change_colocation() {
        SimMachine& machine = cluster_.machine(static_cast<unsigned>(rng_.below(cluster_.size())));
        if (!machine.serves() || machine.gone || !cluster_.is_quiet() ||
            machine.process->control().level_changes().current())
            return;
        ColocationEdit edit;
        for (const verify::DataModel* const model : verify::all_models()) {
            const RulePattern keys{fmt::format("{}{}:", kPrefix, model->name), true};
            rng_.one_in(3) ? edit.removed.push_back(keys)
                           : edit.added.push_back({keys, static_cast<SlotId>(rng_.below(kSlots))});
        }
        cluster_.say("changing the co-location rules");
        machine.process->control().level_changes().add({.kind = LevelChange::Kind::colocate, .edit = edit});
        // The next fault may come in any phase of the change.
        for (uint64_t ticks = rng_.below(4 * kSecond / kFaultTickUs); ticks != 0; --ticks) tick();
    }

    void work() {
        clients_.start(kClients);
        for (int i = 0; i < 3; ++i) tick();
        if (setup_.has_transactions && level_ == CheckedLevel::linearizable && !setup_.switches_level)
            shard_ring();
        const bool has_nemesis = has_faults(FaultMix::overlapping);
        for (int64_t us = 0; us < options_.seconds * kSecond; us += kFaultTickUs) {
            if (setup_.colocates && (us == 0 || rng_.one_in(8))) change_colocation();
            tick([&] {
                limit_memory();
                if (has_nemesis) nemesis_.step();
            });
        }
        if (!has_nemesis) return;
        nemesis_.heal();
        if (!setup_.has_finale) return;
        cluster_.say("finale");
        for (bool goes_on = true; goes_on;)
            tick([&] {
                limit_memory();
                goes_on = nemesis_.step_finale();
            });
        nemesis_.heal();
    }

    bool recover() {
        cluster_.say("no further faults");
        release_memory(cluster_);
        for (int i = 0; i < 3; ++i) tick();
        clients_.set_paused(true);
        return wait_for("the cluster has not recovered", [this] { return unrest(); }) &&
               wait_for("the clients are not idle", [this] { return clients_.are_idle() ? "" : "no reply"; });
    }

    /// Unlike CLUSTER FORGET, the nemesis doesn't wait for the disk, so a crash may have brought a removed
    /// node back into the list. The members would then keep that node's abort marks for an hour.
    void forget_removed_nodes() {
        for (unsigned removed = 0; removed < cluster_.size(); ++removed) {
            if (!cluster_.machine(removed).gone) continue;
            for (unsigned member = 0; member < cluster_.size(); ++member)
                if (cluster_.machine(member).serves())
                    cluster_.machine(member).process->control().forget(cluster_.machine(removed).id);
        }
    }

    void check_replicas() {
        forget_removed_nodes();
        wait_for("keys are still locked", [this] { return remaining_locks(cluster_); });
        if (const std::string why = unserved_shards(cluster_, kPrefix); !why.empty())
            wrong_.push_back("the cluster doesn't serve after it has recovered: " + why);
        // A damaged record is repaired when it is read, and simulated nodes have no scrubber that would read
        // it.
        const bool has_damage = nemesis_.counts()[static_cast<size_t>(FaultClass::flipped_bit)] != 0;
        wait_for("the replicas differ", [this, has_damage] {
            const std::string why = has_damage ? "" : unequal_shards(cluster_, kAllOwners);
            return why.empty() ? unequal_values(cluster_, rotation_.open_histories()) : why;
        });
        if (std::string why = miscounted_shards(cluster_); !why.empty()) wrong_.push_back(std::move(why));
    }

    void read_and_delete_keys() {
        healed_us_ = cluster_.events.now_us();
        rotation_.wind_down(healed_us_);
        clients_.set_paused(false);
        clients_.hurry();
        if (wrong_.empty())
            wait_for("the keys can't be read and deleted", [this] {
                return rotation_.unfinished() == 0 ? ""
                                                   : fmt::format("{} sets are left", rotation_.unfinished());
            });
        clients_.disconnect_all();
        rotation_.abandon();
    }

    void check_order(const verify::KeyHistory& history) {
        verify::HistoryVerdict verdict = verify::check_linearizable(history);
        if (options_.verbose && verdict.verdict != verify::Verdict::linearizable) print_history(history);
        tally_.count(std::move(verdict));
    }

    void check_leaderless(const verify::KeyHistory& history) {
        if (const verify::KeyHistory part = healthy_part(history, healthy_); !part.operations().empty())
            check_order(part);
        std::string why = lost_transaction(history, healed_us_);
        if (why.empty()) return;
        if (options_.verbose) print_history(history);
        wrong_.push_back(std::move(why));
    }

    TrialReport make_report() {
        for (const verify::KeyHistory& history : rotation_.take_finished())
            level_ == CheckedLevel::quorum ? check_leaderless(history) : check_order(history);
        TrialReport report;
        report.wrong = tally_.explanations;
        report.wrong.insert(report.wrong.end(), wrong_.begin(), wrong_.end());
        if (report.wrong.empty() && tally_.acknowledged_writes == 0)
            report.wrong.emplace_back("no write was acknowledged");
        if (level_ == CheckedLevel::linearizable)
            report.wrong.insert(report.wrong.end(), availability_.wrong().begin(),
                                availability_.wrong().end());
        add_counts(report);
        return report;
    }

    static void print_history(const verify::KeyHistory& history) {
        fmt::print("the history of {}:\n", history.name());
        for (const verify::RecordedOperation& operation : history.operations())
            fmt::print("  {}\n", verify::describe_operation(history.model(), operation));
    }

    void add_counts(TrialReport& report) {
        report.log = cluster_.log;
        report.commands = tally_.operations();
        report.acknowledged = tally_.acknowledged;
        report.in_doubt = tally_.unknown;
        report.refused = tally_.refused;
        report.histories = tally_.histories;
        report.violations = tally_.violations;
        report.undecided = tally_.undecided;
        for (size_t i = 0; i < kExpectedErrors.size(); ++i)
            report.errors[i] = tally_.errors[std::string(kExpectedErrors[i])];
        report.longest_pauses_us = {availability_.longest_pause_us(false),
                                    availability_.longest_pause_us(true)};
        report.faults = fault_counts();
        report.events = cluster_.events.count();
        report.frames = cluster_.net.frames();
        report.simulated_us = cluster_.events.now_us();
    }

    const TrialOptions options_;
    const CheckedLevel level_;
    Rng rng_;
    const Setup setup_;
    SimCluster cluster_;
    verify::KeyRotation rotation_;
    VerifyingClients clients_;
    uint64_t calm_ = 0;
    Nemesis nemesis_;
    SingleFaults single_faults_;
    StagedFaults staged_faults_;
    AvailabilityCheck availability_;
    verify::VerifyTally tally_;
    std::vector<SimPeriod> healthy_;
    FaultCounts faults_seen_{};
    int64_t healed_us_ = SimPeriod::kForever;
    std::vector<std::string> wrong_;
};

}  // namespace linearizable_trial_cc
}  // namespace

TrialReport run_linearizable_trial(const TrialOptions& options, CheckedLevel level) {
    return linearizable_trial_cc::LinearizableTrial(options, level).run();
}

}  // namespace torc
