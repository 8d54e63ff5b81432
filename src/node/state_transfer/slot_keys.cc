#include "node/state_transfer/slot_keys.h"

#include <algorithm>
#include <array>
#include <mutex>
#include <optional>
#include <utility>

#include "cluster/wire/cell_name.h"
#include "engine/log/record_heads.h"
#include "repl/cell/cell.h"

namespace torc {
namespace {

/// Collects the wanted keys, and adds up the slot's leaves from all keys.
class SlotKeyList {
  public:
    SlotKeyList(const GroupCopy& copy, LeafMask leaves) : copy_(copy), wanted_(leaves) {}

    /// `cell` is nothing if it's damaged.
    void add(std::string_view name, const std::optional<CellView>& cell) {
        if (copy_.cluster.placement.copies(name) != kAllOwners) return;
        const unsigned leaf = leaf_of_key(name);
        const uint64_t digest = cell ? cell->digest() : SlotKey::kDamaged;
        if (cell) sums[leaf] ^= entry_hash(name, digest);
        is_sound &= cell.has_value();
        if ((wanted_ >> leaf & 1) != 0 && copy_.ring->state().linearizable.covers(split_cell_name(name).key))
            keys_.push_back({std::string(name), digest});
    }

    /// Adds the keys in memory, and returns the addresses of the others in the log's order. The shard is
    /// locked.
    std::vector<LogAddress> add_resident(SlotId slot, Among among) {
        std::vector<LogAddress> cold;
        const auto visit = [&](Record* record, LogAddress address) {
            if (record == nullptr) return cold.push_back(address);
            add(record->key(), CellView::of_valid(record->value()));
        };
        copy_.store.walk_slot(0, slot, visit, among);
        std::ranges::sort(cold, {}, &LogAddress::units);
        return cold;
    }

    std::vector<SlotKey> take_sorted() {
        std::ranges::sort(keys_, {}, &SlotKey::name);
        return std::move(keys_);
    }

    std::array<uint64_t, kLeavesPerSlot> sums{};
    bool is_sound = true;

  private:
    const GroupCopy& copy_;
    const LeafMask wanted_;
    std::vector<SlotKey> keys_;
};

/// Returns false if a record can't be read, or the leaves disagree with the keys.
bool list_sound_slot(const GroupCopy& copy, SlotId slot, SlotKeyList& list) {
    std::unique_lock lock(copy.store.shard_lock(shard_of(slot)));
    const auto leaves = copy.cluster.forest.leaves(slot);
    const TableSlice in_table = copy.store.table_slice(0, shard_of(slot));
    if (const std::vector<LogAddress> cold = list.add_resident(slot, Among::outside_table); !cold.empty()) {
        const LogSnapshot log(copy.store.segments());
        lock.unlock();
        log.read(cold, [&](size_t, const RecordHead* head) {
            if (head != nullptr) return list.add(head->key, CellView::parse(head->value));
            list.is_sound = false;
        });
    }
    if (lock) lock.unlock();
    const auto read = in_table.read(slot, slot + 1u, [&](const RecordView& record, LogAddress) {
        list.add(record.key, CellView::parse(record.value));
    });
    return read && list.is_sound && list.sums == leaves;
}

/// Holds the lock while it reads the disk, because it corrects the leaves.
Result<void> list_damaged_slot(const GroupCopy& copy, SlotId slot, SlotKeyList& list) {
    const std::lock_guard lock(copy.store.shard_lock(shard_of(slot)));
    bool has_nameless = false, has_damaged_block = false;
    for (const LogAddress address : list.add_resident(slot, Among::all)) {
        const auto stored = copy.store.read(address);
        if (!stored && stored.error().kind != ErrorKind::corrupt) return fail(stored.error());
        has_nameless |= !stored;
        has_damaged_block |= !stored && address.is_in_table();
        if (stored)
            list.add(stored->key, stored->value_damaged ? std::nullopt : CellView::parse(stored->value));
    }
    // The keys of a damaged block are neither listed nor absent until node/repair/table_repair.h is done.
    if (has_damaged_block) return fail(ErrorKind::busy, "a damaged table is being repaired");
    if (has_nameless && list.sums != copy.cluster.forest.leaves(slot)) copy.on_lost_key();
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
