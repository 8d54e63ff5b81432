// Estimates the memory that each shard takes once a node's files are opened, and splits the shards into
// ranges that fit a limit. The estimates count dead records too, as the index does when it is sized at a
// start.
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <vector>

#include "base/types.h"
#include "engine/format/format.h"
#include "engine/format/manifest.h"

namespace torc {

struct ShardRange {
    unsigned first = 0, end = kShards;
    bool contains(unsigned shard) const { return shard >= first && shard < end; }
    friend bool operator==(const ShardRange&, const ShardRange&) = default;
};

using ShardBytes = std::array<uint64_t, kShards>;

class ShardWeights {
  public:
    void count(std::span<const format::HintEntry> entries);
    void add(const ShardWeights& other);
    /// Adds the estimate for the counted entries and the manifest's tables.
    void add_bytes_to(ShardBytes& bytes, const Manifest& manifest) const;

  private:
    struct Counts {
        uint64_t records = 0, expiring = 0, deltas = 0;
    };
    std::vector<Counts> shards_ = std::vector<Counts>(kShards);
};

/// Covers all shards, in order. A shard that exceeds the limit has a range of its own.
std::vector<ShardRange> split_shards(const ShardBytes& bytes, uint64_t limit_bytes);

}  // namespace torc
