// Runs the steps of transactions on their shard's coordinator. A step's changes to the lock table and to keys
// are one command's, so they are logged and replicated together. The dispatcher has already made the step
// wait for other attempts' locks (node/local/dispatch/locked_keys.h).
//
// Thread rule: the worker's thread.
#pragma once

#include "keyspace/cells/step_commands.h"
#include "node/transactions/change_applier.h"
#include "node/transactions/remote_waits.h"
#include "node/transactions/shard_reader.h"
#include "stats/usage_stats.h"

namespace torc {

class StepServer final : public StepHost {
  public:
    StepServer(WorkerCore& worker, PeerLayer& peers, RemoteWaits& waits)
        : worker_(worker), peers_(peers), waits_(waits), reader_(peers.local), applier_(worker, peers) {}

    void serve(Call& call) override;

  private:
    void charge_keys(const ShardStep& step, const MeasuredCommand& cost) const;
    StepReply run(Call& call, const ShardStep& step);
    StepReply fetch(const Call& call, const ShardStep& step);
    StepReply read_part(const Call& call, const ShardStep& step) const;
    bool has_changed_key(const ShardStep& step) const;
    bool fits_ring(const ShardStep& step) const;
    bool is_unreachable(NodeId executor) const;
    bool has_reserved_key(const ShardStep& step) const;
    std::string lack_of_room(ShardId shard) const;
    StepReply stage(const Call& call, const ShardStep& step);
    std::optional<ChangeApplier::HeldLock> held_lock(const Call& call, const ShardStep& step);
    StepReply change_table(const Call& call, const ShardStep& step);
    StepReply apply_or_take_back(Call& call, const ShardStep& step);
    StepReply apply(Call& call, const ShardStep& step);

    WorkerCore& worker_;
    PeerLayer& peers_;
    RemoteWaits& waits_;
    ShardReader reader_;
    ChangeApplier applier_;
};

}  // namespace torc
