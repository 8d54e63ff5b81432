// Tracks whether this node is still catching up on missed writes, for the readiness probe.
//
// A node catches up after its start, after its join, and whenever it distrusts all of its copies (it stood
// still, or peers declared it down). The shards that a change of the ring unsettles don't count: that happens
// on all members at once, and none has missed anything.
//
// Thread rule: the control thread.
#pragma once

#include "cluster/wire/shard_set.h"
#include "commands/cluster_view.h"

namespace torc {

struct CatchUpState {
    bool is_behind = true;
    bool is_first = true;  // the node has not been in sync since its start
    bool has_peer_in_sync = false;

    /// Whether clients should be kept away. A node that was in service stays there unless a peer is in sync,
    /// so that a fault of all nodes doesn't leave clients without any. So does a node that can't store data,
    /// which catches up only after clients have deleted some.
    bool blocks_clients(bool can_store) const {
        return is_behind && (has_peer_in_sync || (is_first && can_store));
    }
};

class Readiness {
  public:
    /// At each tick. `in_sync`: the shards that this node has proven and taken over.
    void note_shards(const ShardSet& owned, const ShardSet& in_sync);
    /// For each new picture. Shards with a majority of their owners down can't catch up, and are not waited
    /// for once any other shard is in sync.
    CatchUpState judge(const ClusterPicture& picture, const ShardSet& in_sync);

  private:
    CatchUpState state_;
};

}  // namespace torc
