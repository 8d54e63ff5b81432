#include "keyspace/entries/entry_applier.h"

#include <algorithm>
#include <mutex>
#include <ranges>

#include "base/scratch.h"
#include "bus/bus_message.h"
#include "keyspace/cells/flush_change.h"
#include "keyspace/cells/stored_delta.h"
#include "keyspace/keyspace.h"
#include "keyspace/load_in_place.h"
#include "repl/cell/cell_patch.h"
#include "repl/paged/paged_cell.h"

namespace torc {

EntryApplier::EntryApplier(Store& store, ClusterCore& cluster)
    : store_(store),
      cluster_(cluster),
      cells_(store, cluster),
      pages_(store, batch_, now_ms_),
      locks_(store) {
    pages_.snapshots = cluster.snapshots.get();
}

EntryApplier::Outcome EntryApplier::apply_run(std::span<const std::string_view> run,
                                              const std::optional<StoredPosition>& position, Mode mode,
                                              int64_t now_ms) {
    if (!read_changes(run)) return {Status::malformed};
    // Only an I/O thread may look at the index without a lock (invariant 19).
    if (!mode.may_block && changes_.size() > 1) prefetch();
    const ShardId shard =
        !changes_.empty() ? changes_.front().key.shard() : first_shard_of(position ? position->group : 0);
    if (!lock(shard, mode.may_block)) return {Status::must_block};
    now_ms_ = now_ms;
    store_.begin(batch_, now_ms);
    const Status status = change_keys(mode);
    if (status == Status::done) ClusterCounters::add(cluster_.counters.followed_changes, changes_.size());
    if (position && (status == Status::done || status == Status::broken)) {
        StoredPosition stored = *position;
        if (status == Status::broken) stored.position.number = StoredPosition::kBroken;
        store_position(store_, batch_, cluster_.self, shard, stored);
    }
    const Lsn lsn = store_.commit(batch_);
    locks_.release();
    release_if_large(changes_, head_, patched_);
    return {status, lsn};
}

void EntryApplier::preload(std::string_view changes) {
    while (const auto change = next_change(changes)) {
        const KeyRef key = make_key_ref(change->key, store_.hash_seed());
        const std::lock_guard guard(store_.shard_lock(key.shard()));
        load_in_place(store_, 0, key);
    }
}

bool EntryApplier::read_changes(std::span<const std::string_view> run) {
    changes_.clear();
    for (std::string_view changes : run) {
        while (const auto change = next_change(changes))
            changes_.push_back({make_key_ref(change->key, store_.hash_seed()), change->cell});
        if (!changes.empty()) return false;
    }
    return true;
}

void EntryApplier::prefetch() const {
    for (const KeyChange& change : changes_) {
        store_.prefetch_table(0, change.key);
        cluster_.forest.prefetch(change.key.slot, change.key.bytes);
    }
    for (const KeyChange& change : changes_) store_.prefetch_bucket(0, change.key);
    for (const KeyChange& change : changes_) store_.prefetch_record(0, change.key);
}

bool EntryApplier::lock(ShardId position_shard, bool may_block) {
    if (changes_.size() <= 1 && locks_.try_take_one(position_shard)) return true;
    plan_.clear();
    plan_.add(position_shard);
    for (const KeyChange& change : changes_) plan_.add(change.key.shard());
    plan_.settle();
    while (!locks_.try_take(plan_)) {
        if (!may_block) return false;
        const std::lock_guard waited(store_.shard_lock(locks_.blocked_by()));
    }
    return true;
}

EntryApplier::Status EntryApplier::change_keys(Mode mode) {
    // Once a key has changed, the overlay reads further pages at once.
    pages_.cold.read_in_place = mode.may_block;
    Status status = Status::broken;
    try {
        if (const Status checked = check_changes(mode); checked != Status::done) return checked;
        record_undo_if_needed();
        const auto applies = [&](const KeyChange& change) {
            if (is_flush(change.cell)) return apply_flush(cells_, batch_, change.key.shard(), change.cell);
            if (is_delta(change.cell))
                return store_delta({cells_, batch_, pages_, head_, now_ms_}, change.key, change.cell) ||
                       mode.skips_misfits;
            if (is_patch(change.cell)) return patch(change) || mode.skips_misfits;
            overwrite(change);
            return true;
        };
        if (std::ranges::all_of(changes_, applies)) status = Status::done;
    } catch (const PageIsCold&) {
        status = Status::must_block;
    } catch (const PageIsDamaged& damage) {
        if (damage.is_io_error && (mode.may_retry || !mode.may_block) && take_back())
            status = mode.may_block ? Status::unreadable : Status::must_block;
    }
    pages_.wanted.clear();
    if (!pages_.empty()) pages_.drop();
    if (cells_.undo.is_recording()) cells_.undo.end();
    return status;
}

/// A delta shows which pages it needs only while it is applied, when the earlier changes are already stored.
void EntryApplier::record_undo_if_needed() {
    const auto may_read_pages = [this](const KeyChange& change) {
        return is_delta(change.cell) && store_.has_cold(pages_of(0), change.key.shard());
    };
    if (changes_.empty() || std::none_of(changes_.begin() + 1, changes_.end(), may_read_pages)) return;
    // The undo can't restore a flushed shard, or a damaged record that load() has dropped.
    if (!batch_.empty() || std::ranges::any_of(changes_, is_flush, &KeyChange::cell)) return;
    cells_.undo.begin_for(changes_ | std::views::transform(&KeyChange::key), kSizeLimits.collection_bytes,
                          now_ms_);
}

/// Restores the keys as they were before the run. Returns false if that isn't possible.
bool EntryApplier::take_back() {
    pages_.drop();
    if (batch_.empty()) return true;
    if (!cells_.undo.is_recording()) return false;
    cells_.undo.roll_back(batch_, now_ms_);
    return true;
}

/// Validates the leader's bytes, and brings the keys into memory.
EntryApplier::Status EntryApplier::check_changes(Mode mode) {
    for (const KeyChange& change : changes_) {
        const Lookup found = look_up_cached(store_, 0, change.key);
        if ((found.state == Lookup::State::cold || is_flush(change.cell)) && !mode.may_block)
            return Status::must_block;
        if (change.cell.empty() || is_flush(change.cell) || is_patch(change.cell)) continue;
        if (is_delta(change.cell)) {
            if (!read_delta(change.cell)) return Status::malformed;
            continue;
        }
        const auto cell = CellView::parse(change.cell);
        const bool has_whole = found.record != nullptr && !is_paged_cell(found.record->value());
        if (!cell || !cell->is_sound(has_whole ? found.record->value() : std::string_view()))
            return Status::malformed;
    }
    const auto loads = [this](const KeyChange& change) { return is_flush(change.cell) || load(change.key); };
    if (!mode.may_block || std::ranges::all_of(changes_, loads)) return Status::done;
    // Loading may have dropped a damaged record, which is a change.
    return mode.may_retry && batch_.empty() ? Status::unreadable : Status::broken;
}

/// A record whose value is damaged is dropped. Returns false if the disk fails.
bool EntryApplier::load(const KeyRef& key) {
    for (std::vector<LogAddress> of_others;;) {
        const Lookup found = store_.lookup_except(0, key, of_others);
        if (found.state != Lookup::State::cold) return true;
        const auto stored = store_.read(0, key, found.address);
        if (!stored && stored.error().kind != ErrorKind::corrupt) return false;
        if (stored && stored->key == key.bytes) {
            if (store_.install(0, key, found.address, *stored)) {
                store_.unpin(0, key);
                return true;
            }
            if (cells_.lose(batch_, key, found.address, *stored)) return true;
        }
        of_others.push_back(found.address);
    }
}

void EntryApplier::overwrite(const KeyChange& change) {
    Record* const old = store_.lookup(0, change.key).record;
    if (change.cell.empty()) {
        if (old != nullptr) cells_.erase(batch_, change.key, old);
        return;
    }
    const CellView cell = CellView::of_valid(change.cell);
    cluster_.stamps.observe(cell.newest(), now_ms_ + StampClock::kObserveAheadMs);
    cells_.replace(batch_, change.key, old, change.cell, cell);
}

/// Returns false, with the key unchanged, if the patch was made for another version.
bool EntryApplier::patch(const KeyChange& change) {
    const Record* const old = store_.lookup(0, change.key).record;
    if (old == nullptr || is_paged_cell(old->value()) || !apply_patch(patched_, old->value(), change.cell))
        return false;
    if (!is_edit(change.cell)) {
        const auto cell = CellView::parse(patched_);
        if (!cell || !cell->is_sound(old->value())) return false;
    }
    overwrite({change.key, patched_});
    return true;
}

}  // namespace torc
