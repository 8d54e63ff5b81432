// Which cells of a shard have something to come: tombstones to be forgotten, keys to expire. So a cell that
// lies on the disk is read when its time has come, and no other is.
//
// A set of references, one per key: 50 bits of the key's hash, its slot, and a time. 12 bytes each, and the
// table's room to grow. A reference goes when its key changes; one whose key has gone otherwise (a damaged
// record) shows when it's due.
//
// What is due is found by going over the set, at most once in as many milliseconds as it has references, or
// in 5 s: of many keys some are found later than their time, and a million in all cost milliseconds a second.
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
    /// As much of a key as finds it: Store::match_hash().
    struct Ref {
        uint64_t hash = 0;  // its lowest kHashBits
        SlotId slot = 0;
        bool is_of(const KeyRef& key) const { return (key.hash & kHashMask) == hash && key.slot == slot; }
        friend bool operator==(const Ref&, const Ref&) = default;
    };
    static constexpr unsigned kHashBits = 50;
    static constexpr uint64_t kHashMask = (1ULL << kHashBits) - 1;
    static constexpr int64_t kLatestMs =
        (int64_t{1} << 42) - 1;  // of the year 2109; what is later never comes

    static Ref ref_of(const KeyRef& key) { return {key.hash & kHashMask, key.slot}; }

    /// Notes the key for this time (wall clock, ms), instead of any other.
    void note(const KeyRef& key, int64_t at_ms);
    void drop(const Ref& ref);
    /// `shard` is the one that this index belongs to.
    void drop_if(ShardId shard, const std::function<bool(const Ref&)>& is_dropped);
    void clear();

    /// Nothing is due before; INT64_MAX: there is nothing. Any thread.
    int64_t next_ms() const { return next_ms_.load(std::memory_order_relaxed); }
    /// Appends up to `limit` references, of this shard, that were noted for `now_ms` or before, and notes
    /// them for `again_ms`: what hasn't changed by then comes again.
    void take(ShardId shard, int64_t now_ms, size_t limit, int64_t again_ms, std::vector<Ref>& into);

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
