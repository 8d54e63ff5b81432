// The due times of a shard's cells: when tombstones are purged, or keys expire. A cell on disk is therefore
// read only when it is due.
//
// The index has one reference of 12 bytes per key: 50 bits of the key's hash, its slot, and a time. A
// reference is removed when its key changes. If the key is lost to a damaged record, the reference is dropped
// when it is due.
//
// Due keys are found by a scan. With n references it runs at most every n ms, and at least every 5 s. So some
// keys are found late, and a million keys cost a few milliseconds a second.
//
// Under the shard's lock, except next_ms().
#pragma once

#include <atomic>
#include <boost/unordered/unordered_flat_set.hpp>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <vector>

#include "base/types.h"

namespace torc {

class DueIndex {
  public:
    /// Identifies a key for Store::match_hash().
    struct Ref {
        uint64_t hash = 0;  // its lowest kHashBits
        SlotId slot = 0;
        bool is_of(const KeyRef& key) const { return (key.hash & kHashMask) == hash && key.slot == slot; }
        friend bool operator==(const Ref&, const Ref&) = default;
    };
    static constexpr unsigned kHashBits = 50;
    static constexpr uint64_t kHashMask = (1ULL << kHashBits) - 1;
    static constexpr int64_t kLatestMs =
        (int64_t{1} << 42) - 1;  // in the year 2109; later times are never due

    static Ref ref_of(const KeyRef& key) { return {key.hash & kHashMask, key.slot}; }

    /// Sets the key's due time, in ms of the wall clock.
    void note(const KeyRef& key, int64_t at_ms);
    void drop(const Ref& ref);
    /// `shard` is the one that this index belongs to.
    void drop_if(ShardId shard, const std::function<bool(const Ref&)>& is_dropped);
    void clear();

    /// No key is due before this time. INT64_MAX if the index is empty. Any thread.
    int64_t next_ms() const { return next_ms_.load(std::memory_order_relaxed); }
    /// Appends up to `limit` references that are due at `now_ms`, and reschedules them for `again_ms` in case
    /// their keys don't change.
    void take(ShardId shard, int64_t now_ms, size_t limit, int64_t again_ms, std::vector<Ref>& into);
    /// Visits up to `limit` references with their due times. The choice depends on their hashes only.
    void sample(ShardId shard, size_t limit, const std::function<void(const Ref&, int64_t)>& visit) const;

    size_t size() const { return entries_.size(); }
    size_t bytes() const { return entries_.bucket_count() * (sizeof(Entry) + 1); }

  private:
    struct Entry {
        uint32_t hash_low;
        mutable uint32_t mixed;  // 18 bits of the hash, 4 of the slot within its shard, the time's highest 10
        mutable uint32_t time_low;

        uint64_t identity() const { return uint64_t{mixed & kIdentityMask} << 32 | hash_low; }
        int64_t at_ms() const { return int64_t{mixed >> kIdentityBits} << 32 | time_low; }
        void set_at_ms(int64_t at) const {
            mixed = (mixed & kIdentityMask) | static_cast<uint32_t>(at >> 32) << kIdentityBits;
            time_low = static_cast<uint32_t>(at);
        }
    };
    static_assert(sizeof(Entry) == 12);
    static constexpr unsigned kIdentityBits = 22;
    static constexpr uint32_t kIdentityMask = (1U << kIdentityBits) - 1;
    static Entry entry_of(const Ref& ref, int64_t at_ms);
    static Ref ref_of(ShardId shard, const Entry& entry);
    struct Hash {
        size_t operator()(const Entry& entry) const { return entry.identity(); }
    };
    struct Same {
        bool operator()(const Entry& a, const Entry& b) const { return a.identity() == b.identity(); }
    };

    boost::unordered_flat_set<Entry, Hash, Same> entries_;
    std::atomic<int64_t> next_ms_{INT64_MAX};
};

}  // namespace torc
