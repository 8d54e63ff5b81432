// Pauses the commands for which OwnCopy::need_of() says `wait`, and refuses them when that has lasted too
// long (docs/internals/backing.md). A refused command has changed nothing.
//
// Thread rule: the worker's thread.
#pragma once

#include <functional>
#include <utility>

#include "node/peers/peer_layer.h"
#include "node/routing/route_input.h"

namespace torc {

class CatchUp;

class BackingWaits {
  public:
    BackingWaits(PeerLayer& peers, CatchUp& catch_up) : peers_(peers), catch_up_(catch_up) {}

    /// For a command that this node can neither run nor pass on. It waits for cluster-request-timeout in all.
    /// Returns Routed::wait or Routed::refused.
    Routed hold(const RouteInput& in, std::function<bool()> can_go_on);
    /// True if a write had better go to the coordinator of this node's plan than wait here.
    bool should_pass_on(const ClientCore& client, const ShardPlan& plan, ShardId shard) const;

    /// The shards that a walk without a list of shards covers on this node (shown_owner()).
    const ShardSet& shown_shards();
    /// The shards of this node, among these, that may lack acknowledged writes.
    ShardSet not_current(const ShardSet& shards) const;
    /// For a command that may use any key of these shards. Returns Routed::here once this node has all their
    /// acknowledged writes. `too_slow` is the error if a majority is alive, but the wait has timed out.
    Routed await_whole_shards(const RouteInput& in, const ShardSet& shards, Consistency level,
                              std::string_view too_slow);

  private:
    bool is_overdue(const ClientCore& client, int64_t deadline_ms) const;
    Routed refuse_for_lack_of_majority(const RouteInput& in) const;
    void note_slow_fetches(const ShardSet& lacking) const;
    Routed await_fetches(const RouteInput& in, const ShardSet& lacking, std::string_view too_slow);

    PeerLayer& peers_;
    CatchUp& catch_up_;
    ShardSet shown_;
    std::pair<uint64_t, ShardSet> shown_for_;  // the topology's version, and the shards that were taken
};

}  // namespace torc
