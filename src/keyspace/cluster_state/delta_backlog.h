// The deltas (repl/cell/cell_delta.h) that this node has made or applied in the last seconds. A replica that
// is a few writes behind gets these instead of the whole collection. The backlog is only a cache in memory.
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
    /// A delta that another thread has sent is assumed to be in flight for this long.
    static constexpr int64_t kUnderWayMs = 20;

    struct Origin {
        const void* thread = nullptr;  // the thread that made the delta; null for another node's
        int64_t now_ms = 0;
    };
    void add(ShardId shard, std::string_view key, std::string_view delta, const Origin& origin);

    /// Appends the key's recent deltas of other threads to `changes` (bus/bus_message.h). Each thread has its
    /// own links, so this thread's next delta could overtake them.
    void append_under_way(std::string& changes, ShardId shard, std::string_view key,
                          const Origin& next) const;
    /// Appends the deltas that lead from the one digest to the other, and all later ones. Returns false and
    /// appends nothing if one is missing.
    bool append_since(std::string& changes, ShardId shard, std::string_view key, uint64_t from,
                      uint64_t to) const;

    /// Drops expired deltas, and the oldest beyond `max_bytes`. Until the next call no shard keeps more than
    /// that. Returns the bytes still in use.
    size_t trim(int64_t now_ms, size_t max_bytes);

  private:
    struct Entry {
        size_t offset = 0;  // in its block
        Origin origin;
    };
    /// Deltas are dropped a block at a time.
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
        Origin run;  // the thread of the latest deltas, and when its run began

        void drop_first();
        /// Calls visit(delta, origin) for the key's deltas, newest first, until it returns false or the
        /// deltas are too old.
        template <class Visit>
        void walk_back(std::string_view key, int64_t oldest_ms, const Visit& visit) const;
    };

    std::array<Shard, kShards> shards_;
    std::atomic<size_t> max_bytes_{size_t{1} << 20};
};

}  // namespace torc
