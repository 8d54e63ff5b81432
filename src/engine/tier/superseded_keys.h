// A set of keys whose entries in a shard's table no longer count, because they were replaced or deleted.
//
// A key is known by its space, its slot and 82 bits of two hashes, which is all that a start learns from the
// hint files. The set may contain keys that the table doesn't have. It takes 15 to 23 bytes per key.
//
// Not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/types.h"
#include "engine/format/space.h"
#include "engine/table/table_entry.h"

namespace torc {

class KeyId {
  public:
    KeyId() = default;
    /// `hash` and `hash2` as in format::HintEntry.
    KeyId(SpaceId space, SlotId slot, uint64_t hash, uint64_t hash2)
        : low_(static_cast<uint32_t>(hash)),
          high_(static_cast<uint32_t>(hash >> 32)),
          rest_(kUsed | static_cast<uint32_t>(hash2) << 13 | uint32_t{space} << 4 | slot % kSlotsPerShard) {}
    static KeyId of(SpaceId space, const KeyRef& key, uint64_t hash_seed);

    bool is_null() const { return rest_ == 0; }
    uint64_t hash() const { return uint64_t{high_} << 32 | low_; }
    SpaceId space() const { return static_cast<SpaceId>(rest_ >> 4 & 0x1ff); }
    SlotId slot_in(ShardId shard) const {
        return static_cast<SlotId>(shard * kSlotsPerShard + (rest_ & 0xf));
    }
    TablePoint point_in(ShardId shard) const { return {slot_in(shard), space(), table_position(hash())}; }
    friend bool operator==(const KeyId&, const KeyId&) = default;

  private:
    static constexpr uint32_t kUsed = 1U << 31;
    static_assert(kSlotsPerShard == 16);

    uint32_t low_ = 0, high_ = 0, rest_ = 0;
};

class SupersededKeys {
  public:
    size_t size() const { return size_; }
    size_t bytes() const { return places_.size() * sizeof(KeyId); }
    bool contains(const KeyId& key) const { return size_ != 0 && !places_[place_of(key)].is_null(); }

    void insert(const KeyId& key);
    void insert_all(const SupersededKeys& others);
    /// In no particular order.
    std::vector<KeyId> list() const;

  private:
    /// The key's place, or the free one that it would take.
    size_t place_of(const KeyId& key) const;
    void reserve(size_t keys);

    std::vector<KeyId> places_;  // linear probing
    size_t size_ = 0;
};

}  // namespace torc
