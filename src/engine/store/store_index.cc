#include "engine/store/store_index.h"

#include "engine/index/record_ttl.h"

namespace torc {
namespace {

constexpr uint64_t kFreedPerStep = 256;  // buckets, which may hold pages of kilobytes: half a millisecond
constexpr size_t kSweepEvery = 64;       // references added between two sweeps of an overfull wheel
constexpr size_t kSweep = 2 * kSweepEvery;

}  // namespace

StoreIndex::StoreIndex(const Clock& time, std::unique_ptr<SegmentSet> files, unsigned database_count)
    : clock(time), segments(std::move(files)), hash_seed(segments->hash_seed()), databases(database_count) {
    for (unsigned i = 0; i < physical.size(); ++i) {
        physical[i].store(static_cast<DbId>(i), std::memory_order_relaxed);
        logged_physical[i] = static_cast<DbId>(i);
    }
}

StoreIndex::~StoreIndex() {
    for (auto& slot : spaces)
        if (DbSpace* space = slot.exchange(nullptr)) flushed_.push_back({space, 0, 0, true});
    for (Flushed& item : flushed_) {
        free_space(item, UINT64_MAX);
        delete item.space;
    }
}

bool StoreIndex::wait_for_log_room() {
    for (; log_is_full(); log->flush())
        if (log->state() != Log::State::ok) return false;
    return true;
}

Record* StoreIndex::resident(SpaceId db, const KeyRef& key) const {
    DbSpace* const keys = space(db);
    Record* found = nullptr;
    if (keys == nullptr) return nullptr;
    keys->tables[key.slot].match(key.hash, [&](IndexEntry entry, HashIndex::Place) {
        if (!entry.is_cold() && entry.record()->key() == key.bytes) found = entry.record();
        return found != nullptr;
    });
    return found;
}

bool StoreIndex::may_unload(const Record* record) const {
    if (is_table_backed(record)) return true;
    return !record->dirty() && record->address() && log->is_written(record->address());
}

void StoreIndex::unload(const SlotIndex& w, Record* record, HashIndex::Place place) {
    TORC_CHECK(!record->dirty() && !record->pending() && record->address());  // Invariants 13 and 22
    if (is_table_backed(record)) {
        const uint64_t hash = hash64(record->key(), hash_seed);
        change_index(w, [&](HashIndex::Context& context) { w.table.erase(hash, place, context); });
        w.part.table_backed.add(-1);
    } else {
        HashIndex::replace(place, IndexEntry::cold(record->address()));
    }
    account_record(w, record, -1);
    Record::destroy(record);
    w.shard.unloaded.add(1);
    unloads.fetch_add(1, std::memory_order_release);
}

DirtyPage& StoreIndex::make_dirty(SpaceId db, SlotId slot, Record* record, uint32_t image_bytes) {
    // Before the delta is appended, so that a checkpoint that sees its LSN sees this too.
    if (!has_new_deltas.load()) has_new_deltas.store(true);
    dirty_count.fetch_add(1, std::memory_order_relaxed);
    dirty_bytes.fetch_add(image_bytes, std::memory_order_relaxed);
    return shards[shard_of(slot)].dirty.add({.record = record,
                                             .image = record->address(),
                                             .image_bytes = image_bytes,
                                             .bytes = image_bytes,
                                             .db = db,
                                             .slot = slot});
}

void StoreIndex::drop_dirty(StoreShard& shard, size_t position) {
    const DirtyPage& page = shard.dirty.at(position);
    segments->remove_live(page.image, page.image_bytes);
    dirty_count.fetch_sub(1, std::memory_order_relaxed);
    dirty_bytes.fetch_sub(page.bytes, std::memory_order_relaxed);
    shard.dirty.remove(position);
    // Each removal writes to the last page's record, and a large command removes thousands.
    constexpr size_t kAhead = 4;
    if (const size_t left = shard.dirty.size(); left >= kAhead)
        __builtin_prefetch(shard.dirty.at(left - kAhead).record, 1);
}

void StoreIndex::forget_dirty(StoreShard& shard, Record* record) {
    drop_dirty(shard, record->address().units);
    record->set_dirty(false);
    record->set_address({});
    if (!logging()) unlogged_changes.store(true, std::memory_order_relaxed);
}

void StoreIndex::account_wheel(StoreShard& shard, size_t before) {
    report(shard, static_cast<int64_t>(sizeof(ExpiryWheel::Ref) * (shard.wheel->size() - before)));
    shard.next_due.store(shard.wheel->next_due_ms(), std::memory_order_relaxed);
}

void StoreIndex::note_expiry(StoreShard& shard, DbId db, SlotId slot, uint64_t hash, int64_t at_ms) {
    if (at_ms > ExpiryWheel::kMaxTime) return;
    if (shard.wheel == nullptr) shard.wheel = std::make_unique<ExpiryWheel>(clock.wall_ms());
    if (shard.wheel->is_past(at_ms) && shard.wheel->is_past(clock.wall_ms()))
        shard.wheel->rewind(clock.wall_ms());
    const size_t before = shard.wheel->size();
    shard.wheel->add(ExpiryWheel::Ref::of(db, slot, hash, at_ms));
    if (shard.wheel->size() % kSweepEvery == 0) sweep_wheel(shard);
    account_wheel(shard, before);
}

DueKey StoreIndex::find_due(const ExpiryWheel::Ref& ref, int64_t now_ms) {
    DueKey key;
    DbSpace* const s = space(ref.db());
    if (s == nullptr) return key;
    s->tables[ref.slot()].match(ref.hash, [&](IndexEntry entry, HashIndex::Place) {
        if (entry.is_cold()) {
            if (key.what == DueKey::State::stale) key = {DueKey::State::cold, 0, nullptr, entry.address()};
            return false;
        }
        Record* const record = entry.record();
        const int64_t at = first_expiry_ms(*record);
        if (at == kNoExpiry || hash64(record->key(), hash_seed) != ref.hash) return false;
        if (at > now_ms)
            key = {DueKey::State::ahead, at, nullptr, {}};
        else
            key = {DueKey::State::due, at, record, {}};
        return true;
    });
    return key;
}

Lookup StoreIndex::look_in_table(SpaceId db, const KeyRef& key, std::span<const LogAddress> not_these) const {
    const ShardTier& tier = tables.tier(key.shard());
    if (!tier.may_hold(db, key)) return {};
    const LogAddress address = table_address::of_lookup(tier.table->generation(), db, key);
    if (std::ranges::find(not_these, address) != not_these.end()) return {};
    return {Lookup::State::cold, nullptr, address};
}

bool StoreIndex::has_table_run(SpaceId db, SlotId slot) const {
    if (!tables.is_active()) return false;
    const ShardTier& tier = tables.tier(shard_of(slot));
    return tier.shows(db) && (tier.table->entries(slot, db) != 0 || tier.table->is_damaged());
}

void StoreIndex::uncount(const TableEntry& entry) {
    ShardCounts& part = where(entry.space, entry.key.slot).part;
    part.keys.add(-1);
    if (entry.expire_at_ms != kNoExpiry) part.expires.add(-1);
    if (expires_by_fields(entry.type, entry.value, entry.expire_at_ms)) part.expires_by_fields.add(-1);
}

uint64_t StoreIndex::drop_merged(SpaceId db, SlotId slot, uint64_t position) {
    if (!exists(db, slot)) return HashIndex::kEndPosition;
    const SlotIndex w = where(db, slot);
    const ShardTier& tier = tables.tier(shard_of(slot));
    for (;;) {
        HashIndex::Place cold = nullptr;  // one at a time, because erasing moves the others
        const uint64_t next = w.table.walk(position, [&](IndexEntry entry, HashIndex::Place place) {
            if (cold != nullptr) return;
            Record* const record = entry.is_cold() ? nullptr : entry.record();
            if (record != nullptr && (record->pending() || record->dirty() || is_table_backed(record)))
                return;
            const LogAddress address = record == nullptr ? entry.address() : record->address();
            const MergedRecord* const merged = tier.merged(address);
            if (merged == nullptr) return;
            segments->remove_live(address, merged->padded_size());
            if (record == nullptr) {
                cold = place;
                return;
            }
            record->set_address(table_address::kTableBacked);
            w.part.table_backed.add(1);
        });
        if (cold == nullptr) return next;
        change_index(w,
                     [&](HashIndex::Context& context) { w.table.erase(hash_at(position), cold, context); });
    }
}

void StoreIndex::flush_space(SpaceId db, bool lazily) {
    DbSpace* const space = spaces[db].exchange(nullptr, std::memory_order_acq_rel);
    if (space == nullptr) return;
    // Their records keep the flag, which tells free_space() that their live bytes are settled.
    for (StoreShard& shard : shards)
        for (size_t i = shard.dirty.size(); i-- != 0;)
            if (shard.dirty.at(i).db == db) drop_dirty(shard, i);
    int64_t bytes = 0;
    for (const ShardCounts& part : space->parts) bytes += part.record_bytes.get() + part.index_bytes.get();
    used.fetch_sub(bytes, std::memory_order_relaxed);

    // How much of which segment the cold entries leave dead isn't known without reading them. When nothing is
    // left at all it needn't be known.
    bool empty = true;
    for (const auto& other : spaces)
        if (const DbSpace* const left = other.load(std::memory_order_acquire))
            for (const ShardCounts& part : left->parts) empty = empty && part.keys.get() == 0;
    if (empty) {
        for (const SegmentInfo& segment : segments->list()) {
            for (uint64_t left = segment.live_bytes; left > 0;) {
                const auto some = static_cast<uint32_t>(std::min<uint64_t>(left, UINT32_MAX));
                segments->remove_live(LogAddress::of(segment.place, LogAddress::kUnit), some);
                left -= some;
            }
        }
    }
    Flushed item{space, 0, 0, empty};
    if (!lazily && free_space(item, kFreedPerStep)) {
        // Another thread may be prefetching from it: kept for the next database rather than deleted.
        std::lock_guard guard(flushed_mutex_);
        spare_spaces_.emplace_back(item.space);
        return;
    }
    std::lock_guard guard(flushed_mutex_);
    flushed_.push_back(item);
    flushed_count_.store(flushed_.size(), std::memory_order_relaxed);
}

bool StoreIndex::free_flushed() {
    if (flushed_count_.load(std::memory_order_relaxed) == 0) return false;
    std::unique_lock guard(flushed_mutex_, std::try_to_lock);
    if (!guard.owns_lock() || flushed_.empty()) return false;
    if (!free_space(flushed_.back(), kFreedPerStep)) return true;
    spare_spaces_.emplace_back(flushed_.back().space);
    flushed_.pop_back();
    flushed_count_.store(flushed_.size(), std::memory_order_relaxed);
    return true;
}

DbSpace& StoreIndex::add_space(SpaceId db) {
    DbSpace* space = nullptr;
    std::unique_ptr<DbSpace> made;
    {
        std::lock_guard guard(flushed_mutex_);
        if (!spare_spaces_.empty()) {
            made = std::move(spare_spaces_.back());
            spare_spaces_.pop_back();
        }
    }
    if (made == nullptr) made = std::make_unique<DbSpace>();
    if (spaces[db].compare_exchange_strong(space, made.get(), std::memory_order_acq_rel))
        return *made.release();
    std::lock_guard guard(flushed_mutex_);
    spare_spaces_.push_back(std::move(made));  // another shard was first
    return *space;
}

/// Frees the records of up to `buckets` buckets; true when the space was the last thing to go.
bool StoreIndex::free_space(Flushed& item, uint64_t buckets) {
    HashIndex::Context context{reclaimer, hash_seed};
    for (; item.slot < kSlots; ++item.slot, item.position = 0) {
        HashIndex& table = item.space->tables[item.slot];
        if (table.size() == 0) {
            table.clear(context);
            continue;
        }
        while (item.position < HashIndex::kEndPosition) {
            if (buckets-- == 0) return false;
            item.position = table.walk(item.position, [&](IndexEntry entry, HashIndex::Place) {
                if (entry.is_cold()) return;
                Record* const record = entry.record();
                if (!item.live_settled && !record->dirty() && record->address() && !is_table_backed(record))
                    segments->remove_live(record->address(), logged_size(record));
                Record::destroy(record);
            });
        }
        table.clear(context);
    }
    for (ShardCounts& part : item.space->parts) part.reset();
    return true;
}

void StoreIndex::sweep_wheel(StoreShard& shard) {
    size_t live = 0;
    const auto index = static_cast<size_t>(&shard - shards.data());
    for (const auto& slot : spaces)
        if (const DbSpace* s = slot.load(std::memory_order_acquire))  // keys in tables have no reference
            live += std::min(s->parts[index].expires.count(), s->index_entries(static_cast<ShardId>(index)));
    if (!shard.wheel->overfull(live)) return;
    std::vector<ExpiryWheel::Ref> refs;
    shard.wheel->sweep(kSweep, refs);
    ExpiryWheel::Ref last{};
    for (const ExpiryWheel::Ref& ref : refs) {
        const DueKey key = find_due(ref, INT64_MIN);
        if (key.what == DueKey::State::stale) continue;
        // Noted for the time the record has now, so that references to one key become equal and fall
        // together.
        const auto kept = key.what == DueKey::State::ahead
                              ? ExpiryWheel::Ref::of(ref.db(), ref.slot(), ref.hash, key.at_ms)
                              : ref;
        if (kept != last) shard.wheel->add(kept);
        last = kept;
    }
}

}  // namespace torc
