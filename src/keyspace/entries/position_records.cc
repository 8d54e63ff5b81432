#include "keyspace/entries/position_records.h"

#include <array>
#include <mutex>
#include <optional>

#include "base/bytes/coding.h"
#include "keyspace/load_in_place.h"

namespace torc {
namespace {

constexpr size_t kPositionBytes = 52;

SlotId first_slot_of(ShardId shard) {
    return static_cast<SlotId>(shard * kSlotsPerShard);
}

std::optional<StoredPosition> decode_position(std::string_view bytes, GroupId group, NodeId self) {
    const char* const at = bytes.data();
    if (bytes.size() != kPositionBytes || load_le<uint64_t>(at) != self) return std::nullopt;
    const Term term{load_le<uint64_t>(at + 8), load_le<uint64_t>(at + 16), load_le<uint64_t>(at + 24)};
    return StoredPosition{
        group, load_le<uint32_t>(at + 48), {term, load_le<uint64_t>(at + 32)}, load_le<int64_t>(at + 40)};
}

void load_position(Store& store, NodeId self, ShardId shard, GroupId group, LoadedPositions& loaded) {
    const PageName name(kPositionCollection, group);
    const KeyRef key = name.ref(first_slot_of(shard), store.hash_seed());
    load_in_place(store, pages_of(0), key);
    const Lookup found = store.lookup(pages_of(0), key);
    if (found.state == Lookup::State::absent) return;
    if (found.state == Lookup::State::cold) {
        const auto stored = store.read(pages_of(0), key, found.address);
        if (stored && stored->key != key.bytes) return;  // another page, or none
        loaded.unreadable.push_back(group);
        return;
    }
    found.record->set_pinned(true);
    if (const auto position = decode_position(found.record->value(), group, self))
        loaded.records.push_back(*position);
}

}  // namespace

void store_position(Store& store, WriteBatch& batch, NodeId self, ShardId shard,
                    const StoredPosition& position) {
    std::array<char, kPositionBytes> bytes;
    const Term& term = position.position.term;
    store_le(bytes.data(), self);
    store_le(bytes.data() + 8, term.epoch);
    store_le(bytes.data() + 16, term.round);
    store_le(bytes.data() + 24, term.node);
    store_le(bytes.data() + 32, position.position.number);
    store_le(bytes.data() + 40, position.time_ms);
    store_le(bytes.data() + 48, position.generation);
    const PageName name(kPositionCollection, position.group);
    const KeyRef key = name.ref(first_slot_of(shard), store.hash_seed());
    Record* const old = store.lookup(pages_of(0), key).record;
    store.put(batch, pages_of(0), key, old, kPageType, {bytes.data(), bytes.size()}, kNoExpiry)
        ->set_pinned(true);
}

std::optional<StoredPosition> parse_position_record(std::string_view name, std::string_view value,
                                                    NodeId self) {
    if (name.size() != PageName::kBytes || load_le<uint64_t>(name.data()) != kPositionCollection)
        return std::nullopt;
    return decode_position(value, static_cast<GroupId>(load_le<PageNumber>(name.data() + 8)), self);
}

LoadedPositions load_positions(Store& store, NodeId self) {
    LoadedPositions loaded;
    for (ShardId shard = 0; shard < kShards; ++shard) {
        const std::lock_guard guard(store.shard_lock(shard));
        load_position(store, self, shard, shard, loaded);
        load_position(store, self, shard, kGroupOfAllShards, loaded);
    }
    return loaded;
}

}  // namespace torc
