// Deletes the linearizable keys of shards that this node doesn't own any more. They can't be handed off as
// hints: the owners have everything that was committed, and keep no tombstones that would stop an old value.
//
// Nothing is deleted until a restart would find the copy given up, so no position ever stands for a copy with
// keys missing. If the node becomes an owner again, a state transfer corrects whatever is left.
//
// Thread rule: the driver's thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "node/linearizable/state_transfer/transfer_context.h"

namespace torc {

class FormerCopies {
  public:
    using IsBusy = std::function<bool(GroupId)>;
    /// `is_busy`: the group has a state transfer.
    FormerCopies(const TransferContext& context, IsBusy is_busy);

    void on_timer();
    /// No transfer of the group may begin meanwhile.
    bool is_deleting(GroupId group) const { return deleting_ == group; }

  private:
    void follow_ring();
    bool is_given_up(ShardId shard) const;
    void delete_next();
    GroupId group_of(ShardId shard) const {
        return context_.ring().state().has_one_group ? kGroupOfAllShards : shard;
    }

    const TransferContext& context_;
    const IsBusy is_busy_;
    uint64_t epoch_ = 0;
    std::vector<ShardId> shards_;  // that may still have such keys
    std::optional<GroupId> deleting_;
    const std::shared_ptr<bool> lives_ = std::make_shared<bool>();
};

}  // namespace torc
