// Finds abandoned locks in the shards that this node coordinates or leads. It pings the executor of each
// attempt that has held a lock for a while, and recovers the attempt unless the executor says that it still
// runs.
//
// A leaderless lock *lapses* if that keeps failing, so its keys stay available.
//
// Thread rule: the worker's thread. Each worker looks after its share of the shards.
#pragma once

#include <map>

#include "node/transactions/step_sender.h"
#include "transaction/completion.h"
#include "transaction/lock_table.h"

namespace torc {

class LockSweeper {
  public:
    LockSweeper(WorkerCore& worker, PeerLayer& peers, StepSender& sender)
        : worker_(worker), peers_(peers), sender_(sender) {}

    void on_timer();
    /// True if this node's copy of any shard may have a lock table.
    bool finds_any_table();

  private:
    struct Suspect {
        AttemptRef attempt;
        std::vector<ShardId> locked = {}, leftovers = {};  // as of the last sweep
        std::vector<ShardId> with_parts = {};              // those of `leftovers` that list parts
        std::vector<ShardId> lapsed = {};
        int64_t running_at_ms = 0;  // when it was first seen, or its executor last answered for it
        std::optional<int64_t> abandoned_at_ms = std::nullopt;  // when its recovery began
        int64_t next_check_ms = 0;
        bool is_being_checked = false;
    };

    void sweep(ShardId shard);
    bool is_responsible_for(ShardId shard, bool is_linearizable) const;
    Suspect& suspect(const AttemptId& id, bool is_linearizable, int64_t age_ms);
    void on_ping(const AttemptId& id, StepSender::Ping answer);
    void end_check(const AttemptId& id);
    void lapse(Suspect& suspect);

    WorkerCore& worker_;
    PeerLayer& peers_;
    StepSender& sender_;
    std::map<AttemptId, Suspect> suspects_;
    std::vector<std::vector<AttemptId>> found_{kShards};  // by shard, at its last sweep
    int64_t next_sweep_ms_ = 0;
};

}  // namespace torc
