// The keys that a walk for a handoff has found beyond its first batch. Without them, a large slot would be
// walked once per batch. A key may have changed since the walk; it is then handed off again.
//
// It serves one shard at a time. Thread rule: its worker's thread. Times are monotonic.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <utility>
#include <vector>

#include "keyspace/cluster_state/key_placement.h"
#include "repl/merkle/exchange.h"

namespace torc {

class HandoffBacklog {
  public:
    static constexpr size_t kMaxKeys = 64 << 10;

    struct Walk {
        ShardId shard = 0;
        Copies copies = 0;
        uint64_t ring_epoch = 0;
        friend bool operator==(const Walk&, const Walk&) = default;
    };

    bool empty() const { return keys_.empty(); }
    void fill(const Walk& walk, std::vector<KeyDigest> keys) {
        walk_ = walk;
        keys_ = std::move(keys);
    }
    /// Returns no keys if they come from another walk.
    std::vector<KeyDigest> take(const Walk& walk, size_t max_keys, int64_t now_ms) {
        if (walk != walk_) return {};
        used_ms_ = now_ms;
        const auto first = keys_.end() - static_cast<ptrdiff_t>(std::min(max_keys, keys_.size()));
        std::vector<KeyDigest> batch(std::make_move_iterator(first), std::make_move_iterator(keys_.end()));
        keys_.erase(first, keys_.end());
        return batch;
    }
    void drop_if_idle(int64_t now_ms) {
        constexpr int64_t kIdleMs = 2000;
        if (now_ms - used_ms_ > kIdleMs) keys_ = std::vector<KeyDigest>();
    }

  private:
    Walk walk_;
    std::vector<KeyDigest> keys_;
    int64_t used_ms_ = 0;
};

}  // namespace torc
