#include "keyspace/cells/cell_undo.h"

#include "keyspace/cells/cell_store.h"
#include "keyspace/keyspace.h"
#include "keyspace/page_overlay.h"
#include "keyspace/page_snapshots.h"
#include "repl/paged/paged_cell.h"

namespace torc {

Record* CellUndo::record_of(const KeyRef& key) const {
    return cells_.store().lookup(0, key).record;
}

bool CellUndo::note(std::string_view name, int64_t now_ms) {
    if (earlier_.contains(name)) return true;
    const KeyRef key = make_key_ref(name, cells_.store().hash_seed());
    const Record* const old = record_of(key);
    const std::string_view cell = old == nullptr ? std::string_view() : old->value();
    if (bytes_ + name.size() + cell.size() > max_bytes_) return false;
    bytes_ += name.size() + cell.size();
    PageSnapshot* const snapshot =
        is_paged_cell(cell) ? &cells_.cluster().snapshots->open(key.shard(), cell, now_ms) : nullptr;
    if (snapshot != nullptr) cells_.store().hold_pages(snapshot->owner().collection);
    earlier_.emplace(name, Earlier{key.shard(), std::string(cell), snapshot});
    return true;
}

bool CellUndo::holds_deltas_of(std::string_view name) const {
    const auto found = earlier_.find(name);
    return found != earlier_.end() && !found->second.deltas.empty();
}

bool CellUndo::hold_delta(std::string_view name, std::string_view delta, const DeltaBacklog::Origin& origin) {
    const auto found = earlier_.find(name);
    if (found == earlier_.end()) return false;
    found->second.deltas.emplace_back(delta);
    origin_ = origin;
    return true;
}

void CellUndo::end() {
    for (const auto& [name, earlier] : earlier_)
        for (const std::string& delta : earlier.deltas)
            cells_.cluster().deltas.add(earlier.shard, name, delta, origin_);
    clear();
}

void CellUndo::clear() {
    for (const auto& [name, earlier] : earlier_) {
        if (earlier.snapshot == nullptr) continue;
        cells_.store().release_pages(earlier.snapshot->owner().collection);
        cells_.cluster().snapshots->close(cells_.store(), earlier.shard, *earlier.snapshot);
    }
    is_recording_ = false;
    bytes_ = 0;
    earlier_.clear();
}

void CellUndo::restore_pages(WriteBatch& batch, SlotId slot, const PageSnapshot& snapshot,
                             const Record* present, int64_t now_ms) {
    PageOverlay overlay(cells_.store(), batch, now_ms);
    overlay.cold.read_in_place = true;
    overlay.snapshots = cells_.cluster().snapshots.get();  // another replica may be fetching the value
    PageSet& pages = overlay.open(0, slot, snapshot.owner().collection);
    // The pages that the command has written are in memory.
    const auto erase = [&pages](PageNumber page) {
        if (pages.is_at_hand(page)) pages.erase(page);
    };
    // A page is loaded before it is changed. So one that the snapshot has failed to read didn't exist, and a
    // table's filter was wrong about it.
    for (const auto& [page, copy] : snapshot.earlier) {
        if (copy.state == PageCopy::State::found)
            pages.write(page, copy.bytes);
        else
            erase(page);
    }
    const auto dropped = cells_.store().revive_pages(batch, snapshot.owner().collection);
    const PageNumber bound = dropped ? dropped->bound : page_owner(ValueType::cell, present->value())->bound;
    for (PageNumber page = snapshot.owner().bound; page < bound; ++page) erase(page);
    overlay.store();
}

void CellUndo::roll_back(WriteBatch& batch, int64_t now_ms) {
    for (const auto& [name, earlier] : earlier_) {
        const KeyRef key = make_key_ref(name, cells_.store().hash_seed());
        Record* const present = record_of(key);
        // A deleted linearizable key leaves no tombstone.
        if (present == nullptr ? earlier.cell.empty() : present->value() == earlier.cell) continue;
        if (is_paged_cell(earlier.cell)) restore_pages(batch, key.slot, *earlier.snapshot, present, now_ms);
        if (earlier.cell.empty())
            cells_.forget(batch, key, present);
        else
            cells_.replace(batch, key, present, earlier.cell, CellView::of_valid(earlier.cell));
    }
    clear();
}

}  // namespace torc
