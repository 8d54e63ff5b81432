// Drops the cells of a foreign shard that its owners have confirmed, in one walk of the shard.
//
// Only the keys that were *not* confirmed are named. So a slot is left alone once anything else has changed
// it, since the new cell may have missed the comparison. Linearizable keys and pinned copies stay too.
//
// Thread rule: one thread at a time, with no lock held. drop_more() blocks on the disk and on the shard's
// lock.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <unordered_set>

#include "engine/key_cursor.h"
#include "keyspace/cells/cell_store.h"
#include "repl/merkle/exchange.h"

namespace torc {

class ConfirmedCells {
  public:
    static constexpr size_t kMaxUnconfirmed = 64 << 10;  // about 2.5 MB

    /// Create it before the comparisons begin. Nothing is dropped under a ring other than that of `epoch`.
    ConfirmedCells(Store& store, ClusterCore& cluster, ShardId shard, uint64_t epoch);

    /// An owner may lack this cell. Beyond kMaxUnconfirmed of them, nothing is dropped.
    void exclude(const KeyDigest& key);
    /// Goes through some thousand keys, and returns how many it has dropped. A failed read ends the walk.
    size_t drop_more(int64_t now_ms);
    bool is_over() const { return is_over_; }

  private:
    using Walk = std::function<void(const KeyCursor::Visit&)>;
    /// Drops the confirmed ones among the keys that `walk` visits. The shard is locked.
    size_t drop(const Walk& walk, int64_t now_ms);

    CellStore cells_;
    const KeyCursor keys_;
    const ShardId shard_;
    const uint64_t epoch_;
    std::array<uint64_t, kSlotsPerShard> hashes_{};  // as compared, less the cells that were dropped
    std::unordered_set<uint64_t> unconfirmed_;       // entry_hash()
    uint64_t cursor_;
    bool is_over_ = false;
    WriteBatch batch_;
};

}  // namespace torc
