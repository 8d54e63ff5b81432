// Verifies the shards that read leases can't be used for yet (keyspace/cluster_state/read_leases.h): it
// compares each with all its other replicas. It works only while reads want leases, on the shards that are
// its worker's part.
//
// Thread rule: its worker's thread.
#pragma once

#include <cstdint>

#include "node/leaderless/repair/catch_up.h"

namespace torc {

class LeaseVerifier {
  public:
    LeaseVerifier(PeerLayer& peers, CatchUp::Compare compare);

    /// Begins comparisons until the most that may run at once do. Each one that succeeds begins the next.
    void start_more();

  private:
    bool needs_verifying(ShardId shard) const;
    void verify(ShardId shard, uint64_t ticket, bool needs_second_pass);

    PeerLayer& peers_;
    const CatchUp::Compare compare_;
    ShardSet running_;
    unsigned next_shard_;
    int64_t retry_ms_ = 0;  // monotonic: after a failure, nothing begins before
};

}  // namespace torc
