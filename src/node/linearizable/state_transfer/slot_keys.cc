#include "node/linearizable/state_transfer/slot_keys.h"

#include <algorithm>
#include <array>
#include <mutex>
#include <optional>
#include <utility>

#include "cluster/wire/cell_name.h"
#include "engine/key_cursor.h"
#include "repl/cell/cell.h"

namespace torc {
namespace {

/// Collects the wanted keys, and adds up the slot's leaves from all keys.
class SlotKeyList {
  public:
    SlotKeyList(const GroupCopy& copy, LeafMask leaves) : copy_(copy), wanted_(leaves) {}

    void add(const WalkedKey& key) {
        has_lost_record |= key.state == WalkedKey::State::lost_record;
        has_lost_block |= key.state == WalkedKey::State::lost_block;
        is_sound &= key.has_name();
        const std::string_view name = key.key;
        if (!key.has_name() || copy_.cluster.placement.copies(name) != kAllOwners) return;
        const auto cell = key.is_sound() ? CellView::parse(key.value) : std::nullopt;
        const unsigned leaf = leaf_of_key(name);
        const uint64_t digest = cell ? cell->digest() : SlotKey::kDamaged;
        if (cell) sums[leaf] ^= entry_hash(name, digest);
        is_sound &= cell.has_value();
        if ((wanted_ >> leaf & 1) != 0 && copy_.ring->state().linearizable.covers(split_cell_name(name).key))
            keys_.push_back({std::string(name), digest});
    }

    std::vector<SlotKey> take_sorted() {
        std::ranges::sort(keys_, {}, &SlotKey::name);
        return std::move(keys_);
    }

    std::array<uint64_t, kLeavesPerSlot> sums{};
    bool is_sound = true, has_lost_record = false, has_lost_block = false;

  private:
    const GroupCopy& copy_;
    const LeafMask wanted_;
    std::vector<SlotKey> keys_;
};

/// Returns false if a record can't be read, or the leaves disagree with the keys.
bool list_sound_slot(const GroupCopy& copy, SlotId slot, SlotKeyList& list) {
    std::unique_lock lock(copy.store.shard_lock(shard_of(slot)));
    const auto leaves = copy.cluster.forest.leaves(slot);
    const auto add = [&](const WalkedKey& key) { list.add(key); };
    KeyCursor cursor(copy.store);
    cursor.note_slots(slot, slot + 1u, add);
    lock.unlock();
    return cursor.read_noted(add) && list.is_sound && list.sums == leaves;
}

/// Holds the lock while it reads the disk, because it corrects the leaves.
Result<void> list_damaged_slot(const GroupCopy& copy, SlotId slot, SlotKeyList& list) {
    const std::lock_guard lock(copy.store.shard_lock(shard_of(slot)));
    auto walked = KeyCursor(copy.store).walk_slot(slot, [&](const WalkedKey& key) { list.add(key); });
    if (!walked) return walked;
    // The keys of a damaged block are neither listed nor absent until node/leaderless/repair/table_repair.h
    // is done.
    if (list.has_lost_block) return fail(ErrorKind::busy, "a damaged table is being repaired");
    if (list.has_lost_record && list.sums != copy.cluster.forest.leaves(slot)) copy.on_lost_key();
    for (unsigned leaf = 0; leaf < kLeavesPerSlot; ++leaf)
        copy.cluster.forest.correct(slot, leaf, list.sums[leaf]);
    return {};
}

}  // namespace

Result<std::vector<SlotKey>> list_slot_keys(const GroupCopy& copy, SlotId slot, LeafMask leaves) {
    if (SlotKeyList list(copy, leaves); list_sound_slot(copy, slot, list)) return list.take_sorted();
    SlotKeyList list(copy, leaves);
    if (auto listed = list_damaged_slot(copy, slot, list); !listed) return fail(listed.error());
    return list.take_sorted();
}

}  // namespace torc
