// The deltas (repl/cell/cell_delta.h) that this node has made or taken in the last seconds: a replica that is
// a few writes behind is sent these, and not the whole collection. In memory only; nothing is lost without
// it.
//
// Thread rule: safe from any thread. A shard's deltas are added under its lock, so in their order.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/spin_lock.h"
#include "base/types.h"

namespace torc {

class DeltaBacklog {
  public:
    static constexpr int64_t kKeptMs = 30'000;
    /// For so long what another thread has sent may not have arrived.
    static constexpr int64_t kUnderWayMs = 20;

    struct Origin {
        const void* thread = nullptr;  // that has made it; null: another node
        int64_t now_ms = 0;
    };
    void add(ShardId shard, std::string_view key, std::string_view delta, const Origin& origin);

    /// Each thread has links of its own, on which its next delta could overtake the key's last ones that
    /// others have made. Appends these to `changes` (bus/bus_message.h).
    void append_under_way(std::string& changes, ShardId shard, std::string_view key,
                          const Origin& next) const;
    /// Appends those that lead from the cell of one digest to that of the other, and what has followed.
    /// False, and nothing appended, when they aren't all here.
    bool append_since(std::string& changes, ShardId shard, std::string_view key, uint64_t from,
                      uint64_t to) const;

    /// Drops the old ones, and the oldest beyond `most_bytes`; until the next call no shard keeps more than
    /// that. Returns the bytes of memory that are left.
    size_t trim(int64_t now_ms, size_t most_bytes);

  private:
    struct Entry {
        size_t offset = 0;  // in its block
        Origin origin;
    };
    /// Deltas go a block at a time.
    struct Block {
        std::string changes;
        std::vector<Entry> entries;
        size_t bytes() const {
            return sizeof(Block) + changes.capacity() + entries.capacity() * sizeof(Entry);
        }
    };
    struct Shard {
        mutable SpinLock lock;
        std::vector<Block> blocks;  // the oldest first, none empty
        std::atomic<size_t> bytes{0};
        Origin run;  // who has made the last ones, and since when

        void drop_first();
        /// visit(delta, origin) for the key's, the latest first, until it's false or they're older than that.
        template <class Visit>
        void walk_back(std::string_view key, int64_t oldest_ms, const Visit& visit) const;
    };

    std::array<Shard, kShards> shards_;
    std::atomic<size_t> most_bytes_{size_t{1} << 20};
};

}  // namespace torc
