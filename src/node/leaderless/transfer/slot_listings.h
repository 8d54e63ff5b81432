// Takes listings of slots for a worker, which may not wait, and keeps them between its requests.
//
//   slot                   is read                          is kept
//   small, all in memory   at once                          until the next listing or tick
//   small                  with others, one task at a time  within set_bound()
//   large                  by a task of its own             four slots, or 131,072 keys if that is more
//
// Kept listings count as the store's memory, at about 100 bytes a key. At the bound, a small listing takes
// the place of those that have been used. Otherwise a new listing waits until an old one is idle.
//
// Thread rule: its worker's thread, with no shard lock held unless a function says otherwise.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "bus/worker_host.h"
#include "keyspace/cluster_state/cluster_core.h"
#include "node/leaderless/transfer/slot_listing.h"

namespace torc {

class SlotListings {
  public:
    static constexpr size_t kLargeSlotKeys = 4096;
    /// The slots for which a call may begin a new listing.
    enum class Sizes : uint8_t { small, all };

    /// `among` is Among::all or Among::outside_table.
    SlotListings(WorkerHost& host, Store& store, const ClusterCore& cluster, Among among = Among::all)
        : host_(host), store_(store), cluster_(cluster), among_(among) {}
    ~SlotListings();
    SlotListings(const SlotListings&) = delete;
    SlotListings& operator=(const SlotListings&) = delete;

    /// The listings of small slots exceed this by at most one of them.
    void set_bound(size_t bytes) { bound_ = bytes; }
    /// Returns a complete listing, which is valid until the next call that isn't const. Null means that the
    /// caller must ask again later: the shard is locked, there is no room, or the disk is still to be read.
    const SlotListing* find(SlotId slot, Sizes begins = Sizes::all);
    /// Begins a listing that will be needed soon. It keeps no listing from becoming idle, so a caller that
    /// waits for room doesn't hold any.
    void prepare(SlotId slot, Sizes begins = Sizes::all);
    /// True if the disk failed to read the slot's last listing. find() or outdate() drops that listing.
    bool has_failed(SlotId slot) const;
    /// From now on, the slot's listings show all writes that were made before this call.
    void outdate(SlotId slot);
    /// True if the slot hasn't changed since the listing that find() has just returned. The shard may be
    /// locked.
    bool is_current(SlotId slot) const;
    bool is_reading(ShardId shard) const;
    /// Starts to read the small listings that have been begun, unless others are being read.
    void read_on();
    /// Calls read_on(), and drops idle listings. Call it at each tick, with a monotonic time.
    void age(int64_t now_ms);

  private:
    struct Taken;
    struct Kept {
        std::shared_ptr<Taken> taken;
        size_t keys = 0;  // an estimate
        int64_t taken_ms = 0, used_ms = 0;
        bool is_outdated = false;
        uint64_t last_use = 0;  // of `uses_`; 0: find() hasn't returned it yet
    };
    using Batch = std::vector<std::shared_ptr<Taken>>;

    void drop_used();
    bool has_room(size_t keys) const;
    /// Begins a listing of that many keys if there is room. The shard is locked.
    void begin(SlotId slot, size_t keys, Sizes sizes);
    void count(size_t keys, int sign);
    void drop(SlotId slot);

    WorkerHost& host_;
    Store& store_;
    const ClusterCore& cluster_;
    const Among among_;
    uint64_t uses_ = 0;
    size_t bound_ = 1 << 20;
    int64_t now_ms_ = 0;
    std::shared_ptr<Taken> in_memory_;  // never of a slot in `kept_`
    std::map<SlotId, Kept> kept_;
    int64_t small_keys_ = 0, large_keys_ = 0, large_slots_ = 0;
    Batch unread_;
    std::weak_ptr<Batch> being_read_;
};

}  // namespace torc
