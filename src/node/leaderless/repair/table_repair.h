// Repairs a shard whose table has a damaged block. The block's keys are unknown, so the whole shard is
// compared with all other owners, which brings them back. Until then every key in the block's range counts as
// damaged, and not as absent, so no quorum relies on this copy. Then the damage is forgotten and the shard
// recounted. A shard without another owner is marked as stranded instead (control/levels/joint_move.h).
//
// It also starts the repair of the log records that walks have found without a readable key, and of the
// values whose pages recovery couldn't rebuild.
//
// Thread rule: its worker's, with no shard lock held. It serves that worker's share of the shards.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "node/peers/peer_layer.h"

namespace torc {

class TableRepair {
  public:
    /// Compares the shard with all its other owners. Then calls `done`, with false if one couldn't be
    /// reached.
    using CompareWithAll = std::function<void(ShardId shard, std::function<void(bool is_complete)> done)>;

    TableRepair(PeerLayer& peers, CompareWithAll compare) : peers_(peers), compare_(std::move(compare)) {}

    void on_timer();
    /// For a shard that this node doesn't own, once all readable keys are handed off. Returns false if its
    /// table has no damage.
    bool forget_damage(ShardId shard);

  private:
    struct Progress {
        std::atomic<bool> is_forgotten{false};
        std::vector<std::string> lacking_pages;  // the worker's once the flag is set
    };

    bool may_drop_damage() const;
    void repair_lost_pages();
    void repair_lost_records();
    void repair(ShardId shard);
    void start_forgetting(ShardId shard);
    /// Fetches some of the collections again. Returns true when none is left.
    bool finish(Progress& progress);

    PeerLayer& peers_;
    const CompareWithAll compare_;
    std::map<ShardId, std::shared_ptr<Progress>> under_way_;
    std::weak_ptr<void> write_off_task_;  // expires when the task has ended
    int64_t next_look_ms_ = 0;
    bool has_repaired_pages_ = false;  // only a start finds lost pages
};

}  // namespace torc
