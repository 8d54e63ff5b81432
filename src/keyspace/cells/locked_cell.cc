#include "keyspace/cells/locked_cell.h"

#include <string>
#include <vector>

#include "keyspace/cells/stored_delta.h"
#include "keyspace/keyspace.h"
#include "keyspace/load_in_place.h"
#include "repl/paged/paged_cell.h"

namespace torc {
namespace {

/// Returns null if the key is absent.
Record* resident_record(Store& store, const KeyRef& key) {
    load_in_place(store, 0, key);
    for (std::vector<LogAddress> of_others;;) {
        const Lookup found = store.lookup_except(0, key, of_others);
        if (found.state != Lookup::State::cold) return found.record;
        const auto stored = store.read(0, key, found.address);
        // A record with a damaged header has no name, and stays in the index.
        if (stored ? stored->key == key.bytes : stored.error().kind != ErrorKind::corrupt)
            throw PageIsDamaged{.is_io_error = !stored || !stored->value_damaged};
        of_others.push_back(found.address);
    }
}

}  // namespace

LockedCell::LockedCell(CellStore& cells, std::string_view key, int64_t now_ms)
    : cells_(cells),
      key_(make_key_ref(key, cells.store().hash_seed())),
      now_ms_(now_ms),
      lock_(cells.store().shard_lock(key_.shard())),
      record_(resident_record(cells.store(), key_)),
      overlay_(cells.store(), batch_, now_ms_) {
    overlay_.cold.read_in_place = true;
    overlay_.snapshots = cells.cluster().snapshots.get();
    cells_.store().begin(batch_, now_ms_);
}

LockedCell::~LockedCell() {
    overlay_.drop();
    cells_.store().commit(batch_);
}

PageSet& LockedCell::pages_of_head(std::string_view head) {
    return overlay_.open(0, key_.slot, page_owner(ValueType::cell, head)->collection);
}

void LockedCell::store(const PagedJoin& joined, WatchTable& watches) {
    const CellView view = CellView::of_valid(joined.cell);
    is_paged_cell(joined.cell) ? overlay_.store() : overlay_.drop();
    cells_.cluster().stamps.observe(view.newest(), now_ms_ + StampClock::kObserveAheadMs);
    ClusterCounters::add(cells_.cluster().counters.siblings_dropped, joined.dropped);
    record_ = cells_.replace(batch_, key_, record_, joined.cell, view);
    watches.touch_cell(key_.shard(), key_.bytes);
}

void LockedCell::merge_delta(std::string_view delta, WatchTable& watches) {
    overlay_.cold.read_in_place = false;
    overlay_.is_on_cluster = true;
    std::string head;
    const bool is_stored = store_delta({cells_, batch_, overlay_, head, now_ms_}, key_, delta);
    record_ = cells_.store().lookup(0, key_).record;
    if (!is_stored) return;
    cells_.cluster().deltas.add(key_.shard(), key_.bytes, delta, {nullptr, now_ms_});
    watches.touch_cell(key_.shard(), key_.bytes);
}

void LockedCell::move_to_pages() {
    if (record_ != nullptr && wants_pages(CellView::of_valid(bytes()), cells_.cluster().least_paged))
        record_ = cells_.force_into_pages(batch_, key_, record_);
}

void LockedCell::commit() {
    cells_.store().commit(batch_);
    cells_.store().begin(batch_, now_ms_);
}

}  // namespace torc
