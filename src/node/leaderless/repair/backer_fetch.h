// Compares each shard that this node coordinates with the replicas that back it, once in each of their turns
// (docs/internals/backing.md, rule 4). Each worker fetches the shards that it also repairs.
//
// Thread rule: its worker's thread.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "node/leaderless/repair/catch_up.h"

namespace torc {

class BackerFetch {
  public:
    BackerFetch(PeerLayer& peers, CatchUp::Compare compare);

    /// Begins the fetches that new answers call for.
    void end_turn();
    /// Also repeats those that have failed or were left out.
    void on_timer();

  private:
    struct Fetches {
        std::vector<ShardId> queued;
        ShardSet running;
    };

    bool is_needed(ShardId shard, NodeId replica) const;
    void start_more(NodeId replica);

    PeerLayer& peers_;
    const CatchUp::Compare compare_;
    std::map<NodeId, Fetches> fetches_;  // by replica
    uint64_t version_ = 0;               // of BackingAnswers, when the queues were filled
};

}  // namespace torc
