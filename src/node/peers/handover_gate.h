// One worker's part in moving coordination between live nodes (control/peers/take_over.h,
// control/peers/step_down.h). The old and the new coordinator must not have writes to one key in flight at
// once, or the replicas would acknowledge at most one of them (invariant 2). So the gate
//
//   - reports a topology as seen only when the work begun under older ones has finished, and
//   - pauses the commands that must not begin before the other side has finished.
//
// Thread rule: the worker's thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "node/peers/pending_ops.h"
#include "node/peers/shard_plans.h"

namespace torc {

struct ClientCore;
class PausedClients;

class HandoverGate {
  public:
    /// `clients` are all connections and executors of the worker.
    HandoverGate(ClusterCore& cluster, const ShardPlans& plans, const PendingOps& ops, const LoopClock& clock,
                 const std::vector<ClientCore*>& clients, PausedClients& paused);

    /// At the end of each loop iteration, after its replies were sent.
    void end_turn() {
        const bool is_at_rest = seen_version_ == plans_.topology().version && claim_deadlines_ms_.empty();
        if (__builtin_expect(!is_at_rest, 0)) advance();
    }
    /// No topology counts as seen while this returns true.
    void delay_while(std::function<bool()> has_work) { has_other_work_ = std::move(has_work); }
    /// Tells the node that this worker no longer acts on any topology.
    void stop() { cluster_.worker_gone(this); }
    /// A command that is held, or runs in parts, keeps a copy until it has ended, even if its client has
    /// left. No databases are swapped meanwhile, and no keys begin to move.
    const std::shared_ptr<void>& split_command_mark() const { return split_command_mark_; }
    /// True if a command on data must wait for the ring's swap. Forwarded commands run until all members are
    /// quiet. A later one may come from a node that has the new numbers already.
    bool must_wait_for_swap(const ClientCore& client) const;

    // ---- Each returns true if it has paused the client. Its command is routed again later.
    /// While this node steps down. `uses_data`: the command reads or writes keys.
    bool holds_during_step_down(ClientCore& client, bool write, bool uses_data);
    /// For a write that the previous coordinator has relayed, while this node's claim isn't confirmed yet.
    bool holds_until_taken(ClientCore& client, ShardId shard);

  private:
    void advance();
    bool has_finished() const;
    bool is_claiming(ShardId shard) const { return cluster_.settled(shard) && !cluster_.taken(shard); }

    ClusterCore& cluster_;
    const ShardPlans& plans_;
    const PendingOps& ops_;
    const LoopClock& clock_;
    const std::vector<ClientCore*>& clients_;
    PausedClients& paused_;

    std::shared_ptr<void> split_command_mark_ = std::make_shared<bool>();
    std::vector<std::weak_ptr<void>> earlier_marks_;  // of the commands from before `next_since_ns_`
    uint64_t seen_version_;
    uint64_t next_version_;      // to be reported when the work up to `next_since_ns_` has finished
    int64_t next_since_ns_ = 0;  // monotonic
    std::function<bool()> has_other_work_ = [] { return false; };
    std::map<ShardId, int64_t> claim_deadlines_ms_;  // of the shards whose relayed writes wait
};

}  // namespace torc
