// The services and state that all cross-shard commands of one worker use.
//
// Thread rule: the worker's thread.
#pragma once

#include "cluster/wire/bus_hello.h"
#include "node/routing/command_rules.h"
#include "node/transactions/step_sender.h"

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

    size_t attempts() const { return static_cast<size_t>(attempt_mark.use_count()) - 1; }

    /// True if a command on several slots runs as a transaction.
    bool are_available() const {
        return peers.plans.ring().has_transactions() && peers.cluster.switch_request.is_allowed() &&
               peers.links.peer_older_than(kBusVersionTransactions) == nullptr;
    }

    /// False if so many replicas of the shard are known to be down that no step can succeed.
    bool has_quorum(ShardId shard, Consistency level) const {
        const ShardPlan& plan = peers.plans.plan(shard);
        Quorum quorum(plan, level, false);
        for (size_t i = 0; i < plan.replicas.size(); ++i)
            if (plan.replicas[i].usable) quorum.count(i);
        return quorum.met();
    }
};

}  // namespace torc
