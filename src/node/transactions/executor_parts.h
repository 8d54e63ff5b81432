// The services and state that all cross-shard commands of one worker use.
//
// Thread rule: the worker's thread.
#pragma once

#include <ranges>

#include "cluster/wire/bus_features.h"
#include "keyspace/cluster_state/transaction_state.h"
#include "node/routing/command_rules.h"
#include "node/transactions/gate.h"
#include "node/transactions/script_habits.h"
#include "node/transactions/step_sender.h"
#include "transaction/attempt.h"

namespace torc {

class CrossShardTransaction;

struct ExecutorParts {
    /// Further transactions wait before their first step.
    static constexpr size_t kMaxAttempts = 1024;

    WorkerCore& worker;
    PeerLayer& peers;
    const CommandRules& rules;
    StepSender& sender;
    std::map<uint64_t, CrossShardTransaction*> transactions = {};  // by their clients' ids
    /// Each attempt keeps a copy until it has ended, even if its client has left.
    std::shared_ptr<void> attempt_mark = std::make_shared<bool>();
    /// The next so many attempts take their first lock alone, because recent ones have met conflicts.
    unsigned cautious_attempts = 0;
    Gate gate = {};
    ScriptHabits scripts = {};

    /// An attempt that gives way wastes its locks. This keeps such attempts rare on contested keys.
    void note_conflict() {
        constexpr unsigned kPerConflict = 32;
        cautious_attempts = std::min<unsigned>(cautious_attempts + kPerConflict, kMaxAttempts);
    }
    size_t attempts() const { return static_cast<size_t>(attempt_mark.use_count()) - 1; }

    /// False while a member may run a release that doesn't know the options of steps.
    bool has_step_options() const {
        return peers.cluster.common_bus_version.load() >= bus_since::kStepOptions;
    }

    /// The attempt counts as running on this node from now on. This sets the id, the patience, the
    /// registration and the dots of `terms`.
    std::shared_ptr<TransactionAttempt> begin_attempt(SharedStepPort port, TransactionAttempt::Terms terms) {
        RunningAttempts& running = peers.cluster.transactions->running;
        terms.id = {peers.cluster.self, running.next_number()};
        terms.patience_ms = patience_ms(terms.is_linearizable);
        terms.registration = running.add(terms.id.number, [mark = attempt_mark] {});
        terms.reserves_dots = !terms.is_linearizable && !terms.moves_keys && has_step_options();
        terms.expects_conflict |= cautious_attempts != 0;
        if (cautious_attempts != 0) --cautious_attempts;
        return std::make_shared<TransactionAttempt>(std::move(port), std::move(terms));
    }
    /// The time for which failed steps are tried again.
    int64_t patience_ms(bool is_linearizable) const {
        constexpr int64_t kElectionsMs = 10'000;
        return is_linearizable ? kElectionsMs : 2 * peers.clock.request_timeout_ms();
    }

    /// False if so many replicas of the shard are known to be down that no step can succeed.
    bool has_quorum(ShardId shard, Consistency level) const {
        const ShardPlan& plan = peers.plans.plan(shard);
        Quorum quorum(plan, level, false);
        for (size_t i = 0; i < plan.replicas.size(); ++i)
            if (plan.replicas[i].usable) quorum.count(i);
        return quorum.met();
    }
    /// A holder that can't reach one of its shards would keep the gate from all others.
    bool may_lock_gate(Consistency level) const {
        const auto is_available = [&](unsigned shard) {
            return has_quorum(static_cast<ShardId>(shard), level);
        };
        return has_step_options() &&
               (peers.plans.topology().everybody_is_up(peers.cluster.self) ||
                std::ranges::all_of(std::views::iota(0U, unsigned{kShards}), is_available));
    }
};

}  // namespace torc
