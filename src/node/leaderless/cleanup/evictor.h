// Eviction on a cluster, one per worker: keys are deleted by a write of this node's that the other replicas
// are sent, as a DEL (invariant 18). Only the settled first owner of a shard does so, with its own copy, so
// no two replicas evict at once. What isn't this node's to delete, and what the policy spares, moves to the
// log as under noeviction, where there is one; so do tombstones. Linearizable keys are deleted by
// their group's leader, in an entry.
//
//   Store::evict_step --judge()--> who could go --take()--> queue --run()--> the command `evict` --> WriteOp
//
// The command looks again: a key that was used or written since it was chosen stays.
//
// On its worker's thread.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "engine/index/eviction_choice.h"
#include "keyspace/cluster_state/evictions_under_way.h"
#include "node/peers/bus_executor.h"

namespace torc {

class ShardPlans;
class OwnCopy;
struct WorkerCore;

class Evictor final : public EvictionChoice {
  public:
    Evictor(WorkerCore& worker, ShardPlans& plans, OwnCopy& own_copy);
    /// Gives up the deletions that are under way.
    void stop() { executor_ = nullptr; }

    /// Deletes what was taken since the last call; some of it perhaps later (a locked shard). At the turn's
    /// end.
    void run();

    bool may_take_of(ShardId shard) override;
    Verdict judge(SlotId slot, const Record& record) override;
    void take(SlotId slot, const Record& record) override;
    uint64_t promised_bytes() const override;

  private:
    uint64_t measure_allowance();
    bool has_outdated_allowance() const;
    bool evicts_leaderless(ShardId shard);
    bool evicts_linearizable(ShardId shard) const;
    bool evicts_key(ShardId shard, std::string_view name);
    bool evicts_all_keys(ShardId shard);
    bool spares_what_stays() const;  // by its policy: what has no time to live

    struct Taken {
        std::string key;
        std::string mark;
        uint64_t hash = 0;
    };

    WorkerCore& worker_;
    ShardPlans& plans_;
    OwnCopy& own_copy_;
    EvictionsUnderWay& under_way_;
    std::unique_ptr<BusExecutor> executor_;  // null: nothing had to be evicted yet
    std::vector<Taken> taken_;
    uint64_t allowance_bytes_ = 0;  // above maxmemory, which other nodes are expected to free
    int64_t measured_ms_ = 0;
    uint64_t measured_bytes_ = 0;  // that the store used then
};

}  // namespace torc
