// Single keys in tables: finding, fetching and superseding them, and what a start learns about them.
#include <algorithm>

#include "base/hashing/hash.h"
#include "engine/index/record_ttl.h"
#include "engine/store_impl.h"

namespace torc {

// ---- the start

Result<void> Store::Impl::open_tables(RecoveryReport& report) {
    SegmentSetWriter& set = SegmentSetWriter::of(*segments);
    return tables.open(disk,
                       {.directory = options.directory,
                        .directory_id = set.directory_id(),
                        .hash_seed = hash_seed,
                        .max_open_files = options.max_open_tables},
                       set.tables(), report);
}

/// The table isn't read, so any key that the log has may supersede one of its entries.
void Store::Impl::note_recovered(const RecoveredKey& key) {
    ShardTier& tier = tables.tier(shard_of(key.slot));
    if (!tier.shows(key.db) || !is_kept_in_tables(key.db, key.type)) return;
    tables.supersede(tier, {key.db, key.slot, key.hash, key.hash2});
    tier.deletions += key.is_deletion ? 1 : 0;
}

void Store::Impl::count_tables(RecoveryReport& report) {
    for (unsigned shard = 0; shard < kShards; ++shard) {
        ShardTier& tier = tables.tier(static_cast<ShardId>(shard));
        if (tier.table == nullptr) continue;
        for (size_t db = 0; db < report.flushed_at.size(); ++db)
            tier.flushed[db] = report.flushed_at[db] > tier.table->listing().watermark;
        tables.freeze(tier);
        if (tier.table->is_damaged()) make_space(0);  // so that walks meet the damage
        if (tier.table->file() == nullptr) continue;
        for (const TableRun& run : tier.table->file()->footer().runs) {
            if (!tier.shows(run.space)) continue;
            Part& part = where(run.space, run.slot).part;
            part.keys.add(static_cast<int64_t>(run.entries));
            part.expires.add(static_cast<int64_t>(run.entries_with_ttl + run.entries_expiring_by_fields));
            part.expires_by_fields.add(static_cast<int64_t>(run.entries_expiring_by_fields));
            if (!holds_pages(run.space)) report.keys += run.entries;
        }
    }
}

// ---- reading

Lookup Store::Impl::look_in_table(SpaceId db, const KeyRef& key,
                                  std::span<const LogAddress> not_these) const {
    const ShardTier& tier = tables.tier(key.shard());
    if (!tier.may_hold(db, key)) return {};
    const LogAddress address = table_address::of_lookup(tier.table->generation(), db, key);
    if (std::ranges::find(not_these, address) != not_these.end()) return {};
    return {Lookup::State::cold, nullptr, address};
}

Result<StoredRecord> Store::read(SpaceId db, const KeyRef& key, LogAddress address, bool may_wait) const {
    const Impl& im = *impl_;
    if (!address.is_in_table())
        return may_wait ? im.segments->read(address, 0) : im.segments->read_cached(address, 0);
    if (table_address::is_of_walk(address))
        return may_wait ? read(address) : fail(ErrorKind::busy, "not cached");
    const auto table = im.tables.table(key.shard());
    if (table == nullptr || !table_address::has_generation(address, table->generation()))
        return fail(ErrorKind::corrupt, "an address points to a table that was replaced");
    return table->find(db, {key.bytes, hash64(key.bytes, im.hash_seed), key.slot}, may_wait);
}

Result<StoredRecord> Store::read(LogAddress address) const {
    const Impl& im = *impl_;
    if (!address.is_in_table()) return im.segments->read(address, 0);
    if (!table_address::is_of_walk(address))
        return fail(ErrorKind::invalid, "the address of a lookup can't be read without its key");
    return im.tables.windows().read(*im.tables.table(shard_of(table_address::point_of(address).slot)),
                                    address);
}

Record* Store::Impl::resident(SpaceId db, const KeyRef& key) const {
    DbSpace* const keys = space(db);
    Record* found = nullptr;
    if (keys == nullptr) return nullptr;
    keys->tables[key.slot].match(key.hash, [&](IndexEntry entry, HashIndex::Place) {
        if (!entry.is_cold() && entry.record()->key() == key.bytes) found = entry.record();
        return found != nullptr;
    });
    return found;
}

/// True if a record that was read from a table still stands for the key, and the index has no entry for that.
bool Store::Impl::is_only_in_table(SpaceId db, const KeyRef& key, LogAddress address,
                                   const StoredRecord& stored) {
    const ShardTier& tier = tables.tier(key.shard());
    if (stored.is_absent || stored.key != key.bytes || stored.db != db || !tier.shows(db) ||
        !table_address::has_generation(address, tier.table->generation()) ||
        stored.lsn != tier.table->listing().watermark || tier.is_superseded(db, key))
        return false;
    if (tier.merge != nullptr) drop_merged(db, key.slot, position_of(key.hash));
    return resident(db, key) == nullptr;
}

bool Store::Impl::install_from_table(SpaceId db, const KeyRef& key, LogAddress address,
                                     const StoredRecord& stored) {
    if (stored.value_damaged) shards[key.shard()].damaged_reads.add(1);
    if (stored.value_damaged || !is_only_in_table(db, key, address, stored)) return false;
    const Where w = where(db, key.slot);
    Record* const record = Record::create(stored.key, stored.type, stored.value, stored.expire_at_ms);
    record->set_address(table_address::kTableBacked);
    record->set_pinned(true);
    record->set_access(fresh_access(clock.wall_ms()));
    change_index(w, [&](HashIndex::Context& context) {
        w.table.insert(key.hash, IndexEntry::resident(record), context);
    });
    account_record(w, record, +1);
    w.part.table_backed.add(1);
    w.shard.cold_reads.add(1);
    // These policies take their samples from the wheel.
    if (record->has_expiry() && is_volatile(policy.load(std::memory_order_relaxed)))
        note_expiry(w.shard, static_cast<DbId>(db), key.slot, key.hash, record->expire_at_ms());
    return true;
}

void Store::Impl::unload_table_backed(const Where& w, Record* record, HashIndex::Place place) {
    const uint64_t hash = hash64(record->key(), hash_seed);
    change_index(w, [&](HashIndex::Context& context) { w.table.erase(hash, place, context); });
    w.part.table_backed.add(-1);
}

// ---- changing

/// Call it before each change of a key. `old`: its record in RAM, or null.
void Store::Impl::supersede(SpaceId db, const KeyRef& name, Record* old, Change change) {
    ShardTier& tier = tables.tier(name.shard());
    if (tier.table == nullptr && tier.merge == nullptr) return;
    const KeyRef key{name.bytes, name.hash != 0 ? name.hash : hash64(name.bytes, hash_seed), name.slot};
    const bool was_backed = old != nullptr && is_table_backed(old);
    if (was_backed) {
        const Where w = where(db, key.slot);
        old->set_address({});
        w.part.table_backed.add(-1);
        if (!logging()) unlogged_changes.store(true, std::memory_order_relaxed);
        // The table's list of due times no longer covers the key.
        if (const int64_t due_ms = first_expiry_ms(*old); due_ms != kNoExpiry && change != Change::deletion)
            note_expiry(w.shard, static_cast<DbId>(db), key.slot, key.hash, due_ms);
    }
    // A new key is looked for as well, because its writer may have passed by a record that it couldn't read.
    const bool is_being_merged = tier.merge != nullptr && change != Change::insertion;
    const bool is_in_table = was_backed || ((old == nullptr || change == Change::deletion) &&
                                            tier.shows(db) && tier.table->may_contain(db, key));
    if (!is_being_merged && !is_in_table) return;
    tables.supersede(tier, KeyId::of(db, key, hash_seed));
    tier.deletions += change == Change::deletion ? 1 : 0;
}

bool Store::Impl::erase_from_table(Store& store, WriteBatch& batch, SpaceId db, const KeyRef& key,
                                   LogAddress address, const StoredRecord& stored) {
    if (!is_only_in_table(db, key, address, stored)) return false;
    batch.touched_ = true;
    if (const auto owner = page_owner(stored.type, stored.value)) store.condemn(batch, db, key.slot, *owner);
    ShardTier& tier = tables.tier(key.shard());
    tables.supersede(tier, KeyId::of(db, key, hash_seed));
    ++tier.deletions;
    log_tombstone(batch, db, key);
    if (!logging()) unlogged_changes.store(true, std::memory_order_relaxed);
    if (!stored.is_in_lost_block) uncount({db, key, stored.type, stored.value, stored.expire_at_ms});
    return true;
}

void Store::Impl::uncount(const TableEntry& entry) {
    Part& part = where(entry.space, entry.key.slot).part;
    part.keys.add(-1);
    if (entry.expire_at_ms != kNoExpiry) part.expires.add(-1);
    if (expires_by_fields(entry.type, entry.value, entry.expire_at_ms)) part.expires_by_fields.add(-1);
}

/// Returns whether a table has entries of the database.
bool Store::Impl::flush_tables(DbId db) {
    bool had_any = false;
    for (unsigned shard = 0; shard < kShards; ++shard) {
        ShardTier& tier = tables.tier(static_cast<ShardId>(shard));
        had_any |= tier.shows(db);
        tier.flushed.set(db);
        if (tier.merge != nullptr) tier.merge->flushed.set(db);
    }
    return had_any;
}

// ---- for compaction

bool Store::hides_table_record(const format::HintEntry& tombstone) const {
    Impl& im = *impl_;
    if (!im.tables.is_active() || tombstone.slot >= kSlots) return false;
    const std::lock_guard guard(im.shards[shard_of(tombstone.slot)].lock);
    const ShardTier& tier = im.tables.tier(shard_of(tombstone.slot));
    if (tier.table != nullptr && tombstone.lsn <= tier.table->listing().watermark) return false;
    return tier.is_superseded({tombstone.space(), tombstone.slot, tombstone.hash, tombstone.hash2});
}

bool Store::hides_table_records(DbId db, Lsn flushed_at) const {
    const TableSet& tables = impl_->tables;
    if (!tables.is_active()) return false;
    if (tables.merging_since.load() < flushed_at)
        return true;  // first: a merge installs its table before it ends
    const auto all = tables.tables();
    return std::ranges::any_of(*all, [&](const auto& table) {
        return table != nullptr && table->has_database(db) && table->listing().watermark < flushed_at;
    });
}

}  // namespace torc
