// The quick part of a handoff, for a shard that has moved away from this node. Its owners have nearly all
// keys already, and asking them for each would cost each of them a block of the table per key.
//
//   1. compare the shard with every owner, moving no cell
//   2. have each owner sync its log, if this node has one
//   3. drop the cells that all owners have
//
// The cells that remain are offered key by key (shard_sync.h), as they are if any of this fails.
//
// Thread rule: its worker's thread.
#pragma once

#include <functional>
#include <vector>

#include "node/leaderless/repair/exchanges.h"

namespace torc {

class HandoffComparisons {
  public:
    HandoffComparisons(PeerLayer& peers, Exchanges& exchanges) : peers_(peers), exchanges_(exchanges) {}

    /// False if the shard has few cells or a damaged table, or one of its present and future `owners` runs an
    /// older release.
    bool suits(ShardId shard, const std::vector<NodeId>& owners) const;
    bool has_room() const { return running_ < kMaxRunning; }
    /// `done` may be called at once.
    void start(ShardId shard, const std::vector<NodeId>& owners, std::function<void()> done);

  private:
    class Op;
    static constexpr unsigned kMaxRunning = 4;

    PeerLayer& peers_;
    Exchanges& exchanges_;
    unsigned running_ = 0;
};

}  // namespace torc
