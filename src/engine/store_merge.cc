// The store as merges see it, and the calls that drive and watch them.
#include <algorithm>

#include "engine/store_impl.h"
#include "engine/tier/table_merger.h"

namespace torc {
namespace {

constexpr size_t kPurgedPerHold = 512;  // references of an expiry wheel
// Tables begin when memory is this full. Warming up after a start stops a little later.
constexpr uint64_t kFullForTablesPercent = 85;
// Below this limit, the footers of 1,024 tables would take more memory than they save.
constexpr uint64_t kLeastMemoryForTables = 8 << 20;

}  // namespace

struct Store::Impl::Merges final : MergedIndex {
    explicit Merges(Store& owner)
        : store(owner),
          im(*owner.impl_),
          merger({*im.segments, *im.log, *this, im.tables, im.table_hook}, im.clock, im.options.databases,
                 im.options.log.segment_bytes) {}

    ShardLock& shard_lock(ShardId shard) override { return im.shards[shard].lock; }

    std::vector<SpaceId> spaces() override {
        std::vector<SpaceId> found;
        for (size_t i = 0; i < im.spaces.size(); ++i) {
            const auto db = static_cast<SpaceId>(i);
            if (im.space(db) != nullptr) found.push_back(db);
        }
        return found;
    }

    Load load(ShardId shard, std::span<const SpaceId> among) override {
        Load sum;
        // After a merge the index still has the records that stay in the log. They are no reason for another.
        const ShardTier& tier = im.tables.tier(shard);
        if (tier.was_merged && store.shard_lsn(shard) <= tier.table->listing().watermark) return sum;
        for (const SpaceId db : among) {
            const DbSpace* const space = im.space(db);
            if (space == nullptr) continue;
            const Part& part = space->parts[shard];
            const uint64_t entries = space->index_entries(shard);
            if (entries == 0) continue;
            sum.entries += entries - part.table_backed.count();
            sum.cold += entries - part.resident.count();
            sum.bytes += part.index_bytes.count() / entries * (entries - part.table_backed.count());
        }
        if (const ExpiryWheel* const wheel = im.shards[shard].wheel.get())
            sum.bytes += wheel->size() * sizeof(ExpiryWheel::Ref);
        return sum;
    }

    uint64_t list_bucket(SpaceId db, SlotId slot, uint64_t position, std::span<const LogAddress> damaged,
                         std::vector<LogAddress>& into) override {
        if (!im.exists(db, slot)) return HashIndex::kEndPosition;
        store.begin(batch, im.clock.wall_ms());
        const uint64_t next = im.space(db)->tables[slot].walk(position, [&](IndexEntry entry,
                                                                            HashIndex::Place) {
            if (entry.is_cold()) return into.push_back(entry.address());
            Record* const record = entry.record();
            if (is_table_backed(record) || !is_kept_in_tables(db, record->type())) return;
            const LogAddress address = record->address();
            if (record->dirty() || std::ranges::binary_search(damaged, address.units, {}, &LogAddress::units))
                store.touch_value(batch, db, {record->key(), 0, slot}, record, record->value_size());
            else if (address && im.log->is_written(address))
                into.push_back(address);
        });
        store.commit(batch);
        return next;
    }

    uint64_t drop_bucket(SpaceId db, SlotId slot, uint64_t position) override {
        return im.drop_merged(db, slot, position);
    }

    bool purge_wheel(ShardId id) override {
        Shard& shard = im.shards[id];
        if (purged == nullptr) {
            if (shard.wheel == nullptr || shard.wheel->size() == 0) return false;
            purged = std::exchange(shard.wheel, std::make_unique<ExpiryWheel>(im.clock.wall_ms()));
            shard.next_due.store(INT64_MAX, std::memory_order_relaxed);
        }
        const size_t before = purged->size();
        std::vector<ExpiryWheel::Ref> refs;
        purged->sweep(kPurgedPerHold, refs);
        im.report(shard, -static_cast<int64_t>((before - purged->size()) * sizeof(ExpiryWheel::Ref)));
        for (const ExpiryWheel::Ref& ref : refs)
            if (is_needed(ref)) im.note_expiry(shard, ref.db(), ref.slot(), ref.hash, ref.at_ms());
        if (purged->size() == 0) purged.reset();
        return purged != nullptr;
    }

    /// The table lists the due times of its own keys.
    bool is_needed(const ExpiryWheel::Ref& ref) const {
        if (!im.exists(ref.db(), ref.slot())) return false;
        const bool is_sampled = is_volatile(im.policy.load(std::memory_order_relaxed));
        return im.space(ref.db())->tables[ref.slot()].match(
            ref.hash, [&](IndexEntry entry, HashIndex::Place) {
                return is_sampled || entry.is_cold() || !is_table_backed(entry.record());
            });
    }

    void uncount(const TableEntry& entry) override { im.uncount(entry); }

    Census take_census(ShardId shard, SpaceId db) override {
        DbSpace& space = im.make_space(db);
        const Part& part = space.parts[shard];
        Census census{{-part.keys.get(), -part.expires.get(), -part.expires_by_fields.get()}, {}};
        const auto count = [&](IndexEntry entry, HashIndex::Place) {
            if (entry.is_cold()) return census.cold.push_back(entry.address());
            if (const Record* const record = entry.record(); !is_table_backed(record))
                census.uncounted.add(record->type(), record->value(), record->expire_at_ms());
        };
        for (unsigned slot = shard * kSlotsPerShard; slot < (shard + 1U) * kSlotsPerShard; ++slot)
            for (uint64_t position = 0; position < HashIndex::kEndPosition;)
                position = space.tables[slot].walk(position, count);
        return census;
    }

    void add_counts(ShardId shard, SpaceId db, const KeyCounts& change) override {
        Part& part = im.make_space(db).parts[shard];
        part.keys.add(change.keys);
        part.expires.add(change.expires);
        part.expires_by_fields.add(change.expires_by_fields);
    }

    void log_copies_again(std::span<const TableRange> ranges) override {
        if (!ranges.empty()) log_table_backed(shard_of(ranges.front().first.slot), ranges);
    }

    /// A table-backed record may be the only copy of a lost entry, and would vanish when it is unloaded.
    /// Shard locked; any thread.
    void log_table_backed(ShardId shard, std::span<const TableRange> ranges) {
        WriteBatch own_batch;
        for (const SpaceId db : spaces()) {
            for (unsigned i = 0; i < kSlotsPerShard; ++i) {
                const auto slot = static_cast<SlotId>(shard * kSlotsPerShard + i);
                for (Record* const record : table_backed(db, slot)) {
                    const KeyRef key{record->key(), hash64(record->key(), im.hash_seed), slot};
                    if (!is_in_ranges(ranges, {slot, db, table_position(key.hash)})) continue;
                    store.begin(own_batch, im.clock.wall_ms());
                    store.touch_value(own_batch, db, key, record, record->value_size());
                    store.commit(own_batch);
                }
            }
        }
    }

    MergeConditions conditions(bool is_disk_short) const {
        const Options::Merging merging = im.merging.load(std::memory_order_relaxed);
        const uint64_t maxmemory = im.maxmemory.load(std::memory_order_relaxed);
        const bool unloads =
            maxmemory >= kLeastMemoryForTables && im.policy.load() == MaxmemoryPolicy::noeviction;
        const bool is_full =
            im.tables.is_active() || store.used_bytes() >= maxmemory / 100 * kFullForTablesPercent;
        const bool is_eager = merging == Options::Merging::eager;
        return {.maxmemory = maxmemory,
                .fixed_bytes = im.tables.fixed_bytes() + store.other_bytes(),
                .may_add_tables = im.admits_deltas && (is_eager || (merging == Options::Merging::automatic &&
                                                                    unloads && is_full)),
                .is_eager = is_eager,
                .is_disk_short = is_disk_short};
    }

    /// True when unloading values can't free much more.
    bool is_memory_exhausted() const {
        const uint64_t maxmemory = im.maxmemory.load(std::memory_order_relaxed);
        const uint64_t full = maxmemory / 100 * kFullForTablesPercent;
        return maxmemory != 0 && store.used_bytes() > full &&
               store.used_bytes() > full + store.stats().record_bytes;
    }

    /// Shard locked.
    std::vector<Record*> table_backed(SpaceId db, SlotId slot) const {
        std::vector<Record*> records;
        if (!im.exists(db, slot)) return records;
        for (uint64_t position = 0; position < HashIndex::kEndPosition;)
            position = im.space(db)->tables[slot].walk(position, [&](IndexEntry entry, HashIndex::Place) {
                if (!entry.is_cold() && is_table_backed(entry.record())) records.push_back(entry.record());
            });
        return records;
    }

    void unload_table_backed(SpaceId db, SlotId slot) {
        const std::lock_guard guard(shard_lock(shard_of(slot)));
        for (Record* const record : table_backed(db, slot)) {
            if (record->pinned()) continue;
            const Where w = im.where(db, slot);
            im.unload(w, record, place_of(w.table, hash64(record->key(), im.hash_seed), record));
        }
    }

    Store& store;
    Impl& im;
    WriteBatch batch;
    std::unique_ptr<ExpiryWheel> purged;  // its references are on their way to the shard's new wheel
    TableMerger merger;
};

void Store::Impl::MergesDeleter::operator()(Merges* merges) const {
    delete merges;
}

void Store::Impl::start_merges(Store& store) {
    merges.reset(new Merges(store));
    is_loaded.store(true, std::memory_order_release);
}

TableMerger& Store::Impl::merger() const {
    return merges->merger;
}

uint64_t Store::Impl::drop_merged(SpaceId db, SlotId slot, uint64_t position) {
    if (!exists(db, slot)) return HashIndex::kEndPosition;
    const Where w = where(db, slot);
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

void Store::set_table_hook(TableHook* hook) {
    impl_->table_hook = hook;
    if (impl_->merges == nullptr) return;
    const std::lock_guard guard(impl_->merger().mutex());
    impl_->merger().set_hook(hook);
}

Result<bool> Store::merge_step(bool is_disk_short) {
    Impl& im = *impl_;
    const MergeConditions conditions = im.merges->conditions(is_disk_short);
    if (!im.tables.is_active() && !conditions.may_add_tables) return false;
    TableMerger& merger = im.merger();
    const std::unique_lock guard(merger.mutex(), std::try_to_lock);
    if (!guard.owns_lock()) return false;  // the log is being switched
    if (!merger.is_settled()) return merger.settle_step(im.merges->is_memory_exhausted());
    if (merger.damage_step(im.logging())) return true;
    if (!im.logging()) return false;
    return merger.merge_step(conditions);
}

Result<void> Store::merge_all(bool unloads) {
    Impl& im = *impl_;
    const std::lock_guard guard(im.merger().mutex());
    if (!im.logging() || !im.admits_deltas) return fail(ErrorKind::refused, "tables need the log");
    if (auto merged = im.merger().merge_all(TableMerger::Scope::changed); !merged || !unloads) return merged;
    for (const SpaceId db : im.merges->spaces())
        for (unsigned slot = 0; slot < kSlots; ++slot)
            im.merges->unload_table_backed(db, static_cast<SlotId>(slot));
    return {};
}

Result<void> Store::settle_shard(ShardId shard, const std::function<void(const RecordView&)>& on_replaced) {
    TableMerger& merger = impl_->merger();
    const std::lock_guard guard(merger.mutex());
    auto settled = merger.settle(shard, on_replaced);
    // Neither a node that is still loading nor a reader of a backup may write.
    if (on_replaced || !impl_->admits_deltas || !merger.is_settled()) return settled;
    while (merger.damage_step(impl_->logging())) {
    }
    return settled;
}

bool Store::merges_lag() const {
    return impl_->is_loaded.load(std::memory_order_acquire) && impl_->merger().lags();
}

bool Store::tables_are_at_rest() const {
    return impl_->is_loaded.load(std::memory_order_acquire) && impl_->merger().is_at_rest();
}

bool Store::has_exact_counts() const {
    return impl_->is_loaded.load(std::memory_order_acquire) && impl_->merger().has_exact_counts();
}

bool Store::has_tables() const {
    return impl_->tables.is_active();
}

TableStats Store::table_stats() const {
    if (!impl_->is_loaded.load(std::memory_order_acquire)) return {};
    TableStats stats = impl_->tables.stats();
    impl_->merger().add_stats(stats);
    return stats;
}

uint64_t Store::table_generation(ShardId shard) const {
    return impl_->tables.generation(shard);
}

std::shared_ptr<const Table> Store::table_reader(ShardId shard) const {
    const auto table = impl_->tables.table(shard);
    if (table == nullptr || table->is_missing()) return nullptr;
    return table->file();
}

Result<std::string> Store::table_summary(ShardId shard) const {
    std::shared_ptr<const ShardTable> table;
    {
        const std::lock_guard guard(impl_->shards[shard].lock);
        const ShardTier& tier = impl_->tables.tier(shard);
        table = tier.table;
        if (table == nullptr || table->is_missing()) return std::string();
        for (const TableRun& run : table->file()->footer().runs)
            if (!tier.shows(run.space)) return std::string();
    }
    return table->file()->read_annex();
}

bool Store::is_table_damaged(ShardId shard) const {
    const auto table = impl_->tables.table(shard);
    return table != nullptr && table->is_damaged();
}

void Store::forget_table_damage(ShardId shard) {
    const auto table = impl_->tables.table(shard);
    if (table == nullptr) return;
    const TableRange everything;
    impl_->merges->log_table_backed(shard, {&everything, 1});
    table->forget_damage();
}

void Store::rewrite_table_soon(ShardId shard) {
    if (const auto table = impl_->tables.table(shard); table != nullptr && !table->is_missing())
        table->want_rewrite();
}

void Store::set_max_open_tables(size_t count) {
    impl_->tables.files().set_max_open_files(count);
}

}  // namespace torc
