// FLUSHDB and SWAPDB. A flushed database is taken out whole, in one exchange of a pointer; its records are
// freed in steps afterwards. DbSpaces themselves are used again, never freed while the store lives: counters
// of one may be read at any time without a lock.
#include "engine/store_impl.h"

namespace torc {
namespace {

constexpr uint64_t kFreedPerStep = 256;  // buckets, which may hold pages of kilobytes: half a millisecond

}  // namespace

void Store::flush_db(WriteBatch& batch, DbId db, bool lazily) {
    Impl& im = *impl_;
    moved_keys_.remove_database(db);
    const bool is_in_tables = im.has_tables() && im.flush_tables(db);
    if (im.space(db) == nullptr && im.space(pages_of(db)) == nullptr && !is_in_tables) return;
    if (im.logging()) {
        batch.log_.add_flush(db);  // of its pages, too
        for (unsigned shard = 0; shard < kShards; ++shard)
            Impl::note_shard(batch, static_cast<ShardId>(shard));
    } else {
        im.unlogged_changes.store(true, std::memory_order_relaxed);
    }
    im.flush_space(batch, pages_of(db), lazily);
    im.flush_space(batch, db, lazily);
}

void Store::Impl::flush_space(WriteBatch& batch, SpaceId db, bool lazily) {
    DbSpace* const space = spaces[db].exchange(nullptr, std::memory_order_acq_rel);
    if (space == nullptr) return;
    // Changes of this batch to the database that are encoded stay in the log, where the flush record undoes them.
    for (WriteBatch::Pending& pending : batch.pending_) {
        if (pending.record == nullptr || pending.db != db) continue;
        pending.record->set_pending(false);
        pending.record->set_address({});
        pending.record = nullptr;
    }
    // Their records keep the flag, which tells free_space() that their live bytes are settled.
    for (Shard& shard : shards)
        for (size_t i = shard.dirty.size(); i-- != 0;)
            if (shard.dirty.at(i).db == db) drop_dirty(&batch, shard, i);
    int64_t bytes = 0;
    for (const Part& part : space->parts) bytes += part.record_bytes.get() + part.index_bytes.get();
    used.fetch_sub(bytes, std::memory_order_relaxed);

    // How much of which segment the cold entries leave dead isn't known without reading them. When nothing is
    // left at all it needn't be known.
    bool empty = true;
    for (const auto& other : spaces)
        if (const DbSpace* const left = other.load(std::memory_order_acquire))
            for (const Part& part : left->parts) empty = empty && part.keys.get() == 0;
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
        std::lock_guard guard(flushed_mutex);
        spare_spaces.emplace_back(item.space);
        return;
    }
    std::lock_guard guard(flushed_mutex);
    flushed.push_back(item);
    flushed_count.store(flushed.size(), std::memory_order_relaxed);
}

/// Frees the records of up to `buckets` buckets; true when the space was the last thing to go.
bool Store::Impl::free_space(Flushed& item, uint64_t buckets) {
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
                    segments->remove_live(record->address(), padded_size(record));
                Record::destroy(record);
            });
        }
        table.clear(context);
    }
    for (Part& part : item.space->parts) part.reset();
    return true;
}

bool Store::Impl::free_flushed() {
    if (flushed_count.load(std::memory_order_relaxed) == 0) return false;
    std::unique_lock guard(flushed_mutex, std::try_to_lock);
    if (!guard.owns_lock() || flushed.empty()) return false;
    if (!free_space(flushed.back(), kFreedPerStep)) return true;
    spare_spaces.emplace_back(flushed.back().space);
    flushed.pop_back();
    flushed_count.store(flushed.size(), std::memory_order_relaxed);
    return true;
}

void Store::swap_dbs(WriteBatch& batch, unsigned a, unsigned b) {
    Impl& im = *impl_;
    TORC_CHECK(a < im.physical.size() && b < im.physical.size());
    if (a == b) return;
    const DbId was = im.physical[a].load(std::memory_order_relaxed);
    im.physical[a].store(im.physical[b].load(std::memory_order_relaxed), std::memory_order_relaxed);
    im.physical[b].store(was, std::memory_order_relaxed);
    if (!im.logging()) return;
    batch.log_.add_swap(static_cast<DbId>(a), static_cast<DbId>(b));
    std::swap(im.logged_physical[a], im.logged_physical[b]);
    for (unsigned shard = 0; shard < kShards; ++shard) Impl::note_shard(batch, static_cast<ShardId>(shard));
}

}  // namespace torc
