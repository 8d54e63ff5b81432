// Draws shards at random, each in proportion to a weight such as its number of keys. Hash tags can put most
// keys into one shard, so an even choice among shards would be no fair sample of keys.
//
// Reading all weights costs too much for each draw. The sampler therefore keeps a snapshot, and its owner
// takes a new one whenever is_stale() says so. One thread at a time.
#pragma once

#include <cstdint>
#include <vector>

#include "base/random/rng.h"
#include "base/types.h"
#include "engine/format/space.h"

namespace torc {

class ShardSampler {
  public:
    struct Part {
        SpaceId db = 0;
        ShardId shard = 0;
    };

    /// True after 100 ms, or after so many draws that their evictions may have shifted the weights, but
    /// `min_draws` at least.
    bool is_stale(int64_t now_ms, uint64_t min_draws = 0) const;
    void invalidate() { is_valid_ = false; }
    /// Begins an empty snapshot.
    void reset(int64_t now_ms);
    /// A part of weight 0 is never drawn.
    void add(Part part, uint64_t weight);

    bool empty() const { return parts_.empty(); }
    /// The snapshot must not be empty. `is_even` gives all of its parts the same chance.
    Part draw(Rng& rng, bool is_even);

  private:
    std::vector<Part> parts_;
    std::vector<uint64_t> sums_;  // of the weights up to and including each part
    int64_t taken_ms_ = 0;
    uint64_t draws_ = 0;
    bool is_valid_ = false;
};

}  // namespace torc
