// Snapshots of a slot's keys and digests, for anti-entropy on slots that SlotListings can't serve. A hash tag
// may put millions of keys into one slot, which must not be walked for every request. And the keys of a busy
// slot may leave memory faster than a listing can follow them.
//
// A snapshot is taken in one hold of the lock. It is then read and sorted on a thread that may block. It
// counts as the store's memory, at about 100 bytes a key, until it is idle.
//
// Thread rule: its worker's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "bus/worker_host.h"
#include "engine/store.h"
#include "repl/merkle/key_range.h"

namespace torc {

class SlotSnapshots {
  public:
    static constexpr size_t kLargeSlotKeys = 4096;

    struct Snapshot {
        uint64_t slot_hash = 0;                // as given to take()
        std::vector<LeafListing::Entry> keys;  // sorted by hash, without damaged ones
    };

    SlotSnapshots(WorkerHost& host, Store& store) : host_(host), store_(store) {}
    ~SlotSnapshots();
    SlotSnapshots(const SlotSnapshots&) = delete;
    SlotSnapshots& operator=(const SlotSnapshots&) = delete;

    /// The shard must be locked.
    bool is_large(SlotId slot) const { return count_keys(slot) >= kLargeSlotKeys; }
    /// Begins a snapshot of a slot that has none, unless there are too many. The shard must be locked.
    void take(SlotId slot, uint64_t slot_hash);
    bool has(SlotId slot) const { return kept_.contains(slot); }
    /// Returns null while the snapshot is being read. Drops one that is outdated or couldn't be read.
    const Snapshot* find(SlotId slot);
    /// Keeps find() from returning a snapshot that was taken before this call.
    void outdate(SlotId slot);
    bool is_reading(ShardId shard) const;
    /// Drops idle snapshots. Call it at each tick.
    void age(int64_t now_ms);

  private:
    struct Reading;
    struct Kept {
        std::shared_ptr<Reading> reading;
        size_t keys = 0;  // an estimate
        int64_t used_ms = 0;
        bool is_outdated = false;
    };
    size_t count_keys(SlotId slot) const;
    void drop(SlotId slot);

    WorkerHost& host_;
    Store& store_;
    std::map<SlotId, Kept> kept_;
    size_t keys_ = 0;
    int64_t now_ms_ = 0;
};

}  // namespace torc
