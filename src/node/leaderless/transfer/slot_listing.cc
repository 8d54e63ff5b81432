#include "node/leaderless/transfer/slot_listing.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "engine/index/hash_index.h"
#include "engine/table/table.h"
#include "repl/cell/cell.h"

namespace torc {
namespace {

size_t count_table_keys(Store& store, SlotId slot) {
    TORC_CHECK(!store.shard_lock(shard_of(slot)).try_lock_once());        // the caller holds it
    const Table* const table = store.table_reader(shard_of(slot)).get();  // the lock keeps it
    const TableRun* const run = table == nullptr ? nullptr : table->run(slot, 0);
    return run == nullptr ? 0 : run->entries;
}

bool may_have_table_keys(Store& store, SlotId slot) {
    return count_table_keys(store, slot) != 0 || store.is_table_damaged(shard_of(slot));
}

}  // namespace

size_t SlotListing::count_keys(Store& store, SlotId slot, Among among) {
    const HashIndex* const index = store.table(0, slot);
    return (among == Among::all ? count_table_keys(store, slot) : 0) + (index == nullptr ? 0 : index->size());
}

bool SlotListing::is_in_memory(Store& store, SlotId slot, Among among) {
    if (among == Among::all && may_have_table_keys(store, slot)) return false;
    bool has_cold_keys = false;
    KeyCursor(store).walk_index(slot, [&](const WalkedKey& key) { has_cold_keys |= key.record == nullptr; });
    return !has_cold_keys;
}

SlotListing::SlotListing(Store& store, SlotId slot, Filter filter, Among among)
    : cursor_(store), filter_(std::move(filter)) {
    if (!filter_ && among == Among::all) keys_.reserve(count_keys(store, slot));
    const auto visit = [this](const WalkedKey& key) { add(key); };
    // Noting a table copies the list of its superseded keys, which covers the whole shard.
    if (among == Among::outside_table)
        cursor_.walk_index(slot, visit, among);
    else if (may_have_table_keys(store, slot))
        cursor_.note_slots(slot, slot + 1u, visit);
    else
        cursor_.walk_index(slot, visit);
}

void SlotListing::add(const WalkedKey& key) {
    if (key.state == WalkedKey::State::unread) cursor_.note_record(key.address);
    if (key.state == WalkedKey::State::damaged) damage_.keys.emplace_back(key.key);
    damage_.has_lost_record |= key.state == WalkedKey::State::lost_record;
    damage_.has_lost_block |= key.state == WalkedKey::State::lost_block;
    if (!key.is_sound()) return;
    const auto cell = key.record != nullptr ? CellView::of_valid(key.value) : CellView::parse(key.value);
    const uint64_t digest = cell ? cell->digest() : 0;
    if (!filter_ || filter_(key.key, digest))
        keys_.push_back({merkle_key_hash(key.key), {std::string(key.key), digest}});
}

Result<void> SlotListing::read() {
    TORC_CHECK(state_ == State::noted);
    state_ = State::failed;
    if (auto result = cursor_.read_noted([this](const WalkedKey& key) { add(key); }); !result) return result;
    std::ranges::sort(keys_, [](const Entry& a, const Entry& b) {
        return listed_before(a.hash, a.key.key, b.hash, b.key.key);
    });
    state_ = State::complete;
    return {};
}

std::span<const SlotListing::Entry> SlotListing::keys(uint64_t from_hash, std::string_view from_key) const {
    TORC_CHECK(state_ == State::complete);  // a part of the keys must never pass for all
    const auto is_before = [&](const Entry& entry) {
        return listed_before(entry.hash, entry.key.key, from_hash, from_key);
    };
    return {std::ranges::partition_point(keys_, is_before), keys_.end()};
}

}  // namespace torc
