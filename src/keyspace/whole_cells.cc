#include "keyspace/whole_cells.h"

#include <mutex>
#include <vector>

#include "bus/bus_message.h"
#include "keyspace/internal_commands.h"
#include "keyspace/keyspace.h"
#include "keyspace/load_in_place.h"
#include "repl/paged_cell.h"

namespace torc {
namespace {

constexpr const char* kUnreadableCopy = "this node's copy of the key can't be read";

/// Null: there's no such key.
Result<Record*> resident_record(Store& store, const KeyRef& key) {
    load_in_place(store, 0, key);
    std::vector<LogAddress> of_others;
    for (;;) {
        const Lookup found = store.lookup_except(0, key, of_others);
        if (found.state != Lookup::State::cold) return found.record;
        const auto stored = store.segments().read(found.address, 0);
        // One whose head is damaged shows no key, and stays in the index for good.
        if (stored ? stored->key == key.bytes : stored.error().kind != ErrorKind::corrupt)
            return fail(ErrorKind::corrupt, kUnreadableCopy);
        of_others.push_back(found.address);
    }
}

void page_locked(CellStore& cells, const KeyRef& key, int64_t now_ms) {
    Record* const whole = resident_record(cells.store(), key).value_or(nullptr);
    if (whole == nullptr || !wants_pages(CellView::of_valid(whole->value()), cells.cluster().least_paged))
        return;
    WriteBatch batch;
    cells.store().begin(batch, now_ms);
    cells.force_into_pages(batch, key, whole);
    cells.store().commit(batch);
}

/// A cell as it is at one moment.
class CopiedCell {
  public:
    CopiedCell(Store& store, SlotId slot, std::string_view cell) : cell_(cell) {
        const PageOwner owner = page_owner(ValueType::cell, cell).value_or(PageOwner{});
        pages_.reserve(owner.bound);
        for (PageNumber number = 0; number < owner.bound; ++number) {
            const PageName name(owner.collection, number);
            pages_.push_back(copy_of_value(store, pages_of(0), name.ref(slot, store.hash_seed())));
        }
    }

    std::optional<std::string> whole() const {
        return is_paged_cell(cell_) ? whole_cell(cell_, PageViews(pages_.begin(), pages_.end())) : cell_;
    }

  private:
    std::string cell_;
    std::vector<std::optional<std::string>> pages_;
};

}  // namespace

Result<std::string> read_missing(CellStore cells, std::string_view key, uint64_t digest) {
    Store& store = cells.store();
    const KeyRef at = make_key_ref(key, store.hash_seed());
    std::unique_lock lock(store.shard_lock(at.shard()));
    const auto record = resident_record(store, at);
    if (!record) return fail(record.error());
    std::string changes;
    if (*record == nullptr) return changes;
    const std::string_view cell = (*record)->value();
    if (digest != 0 &&
        cells.cluster().deltas.append_since(changes, at.shard(), key, digest, cell_digest(cell)))
        return changes;
    const CopiedCell copied(store, at.slot, cell);
    lock.unlock();
    const auto whole = copied.whole();
    if (!whole) return fail(ErrorKind::corrupt, kUnreadableCopy);
    append_change(changes, key, *whole);
    ClusterCounters::add(cells.cluster().counters.patches_unlike);
    return changes;
}

Result<void> join_whole(CellStore cells, WatchTable& watches, const WholeCell& incoming,
                        const std::function<void()>& on_stored) {
    const auto view = CellView::parse(incoming.cell);
    if (const std::string_view refusal = cell_refusal(view, incoming.now_ms); !refusal.empty())
        return fail(ErrorKind::refused, std::string(refusal));
    Store& store = cells.store();
    const KeyRef key = make_key_ref(incoming.key, store.hash_seed());
    const std::lock_guard lock(store.shard_lock(key.shard()));
    const auto old = resident_record(store, key);
    if (!old) return fail(old.error());
    const std::string_view mine = *old == nullptr ? std::string_view() : (*old)->value();
    std::string out;
    size_t dropped = 0;
    auto merged = is_paged_cell(mine) ? merge_by_contexts(out, mine, *view) : std::nullopt;
    if (!merged) {
        const auto whole = CopiedCell(store, key.slot, mine).whole();
        if (!whole) return fail(ErrorKind::corrupt, kUnreadableCopy);
        merged = merge_cells(out, *whole, incoming.cell, incoming.most_siblings, &dropped);
    }
    if (merged == Merged::unchanged) return {};
    cells.cluster().stamps.observe(view->newest(), incoming.now_ms + StampClock::kObserveAheadMs);
    ClusterCounters::add(cells.cluster().counters.siblings_dropped, dropped);
    bool is_left_whole = false;
    cells.page_later = [&](std::string_view) { is_left_whole = true; };
    WriteBatch batch;
    store.begin(batch, incoming.now_ms);
    cells.replace(batch, key, *old, out, CellView::of_valid(out));
    store.commit(batch);
    if (watches.any(key.shard())) watches.touch(key.shard(), 0, key.bytes);
    if (!is_left_whole) return {};
    on_stored();
    page_locked(cells, key, incoming.now_ms);
    return {};
}

void page_whole(CellStore cells, std::string_view key, int64_t now_ms) {
    const KeyRef at = make_key_ref(key, cells.store().hash_seed());
    const std::lock_guard lock(cells.store().shard_lock(at.shard()));
    page_locked(cells, at, now_ms);
}

}  // namespace torc
