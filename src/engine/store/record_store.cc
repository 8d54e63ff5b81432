#include "engine/store/record_store.h"

#include <algorithm>
#include <cstring>
#include <optional>
#include <tuple>
#include <utility>

#include "base/io/log.h"
#include "base/random/thread_rng.h"
#include "engine/format/home_record.h"
#include "engine/index/record_ttl.h"
#include "engine/store/store_index.h"

namespace torc {
namespace {

constexpr size_t kKeptPending = 4096;      // places a batch keeps after a large command
constexpr size_t kDeltaBytesPerRange = 4;  // about: its three numbers
constexpr size_t kKeptEditedPages = 256;   // by a batch after a large command

bool is_worth_a_delta(const ChangedRanges& edits, size_t page_bytes) {
    return edits.is_complete() &&
           (edits.added_bytes() + edits.ranges().size() * kDeltaBytesPerRange) * 2 <= page_bytes;
}

/// Debug and ASan builds stop when the ranges don't cover all that has changed, since replay would then give
/// another page.
void check_coverage([[maybe_unused]] DirtyPage& page, [[maybe_unused]] const ChangedRanges& edits) {
#ifdef TORC_CHECK_PAGE_DELTAS
    const std::string_view bytes = page.record->value();
    if (page.logged.empty()) {
        page.logged = bytes;
        return;
    }
    for (const PageSplice& range : edits.ranges())
        page.logged.replace(range.offset, range.removed, bytes.substr(range.offset, range.added));
    TORC_CHECK(page.logged == bytes);  // Invariant 22
#endif
}

/// As a template, it costs lookup() nothing for its empty list.
Lookup look_up_key(const StoreIndex& index, SpaceId db, const KeyRef& key, const auto& not_these) {
    Lookup result;
    DbSpace* const space = index.space(db);
    if (space != nullptr)
        space->tables[key.slot].match(key.hash, [&](IndexEntry entry, HashIndex::Place) {
            if (!entry.is_cold()) {
                Record* const record = entry.record();
                if (record->key() != key.bytes) return false;
                result = {Lookup::State::resident, record, {}};
                return true;
            }
            // A record in RAM is sure, a cold one only likely: it's the answer if there's nothing better.
            if (result.state == Lookup::State::absent &&
                std::ranges::find(not_these, entry.address()) == not_these.end())
                result = {Lookup::State::cold, nullptr, entry.address()};
            return false;
        });
    if (result.state == Lookup::State::absent && index.has_tables())
        result = index.look_in_table(db, key, not_these);
    return result;
}

}  // namespace

RecordStore::RecordStore(std::unique_ptr<StoreIndex> index)
    : index_(std::move(index)), hash_seed_(index_->hash_seed) {}
RecordStore::~RecordStore() = default;

// ---- keys

void RecordStore::prefetch_table(SpaceId db, const KeyRef& key) const {
    __builtin_prefetch(&index_->shards[key.shard()], 1);
    if (const DbSpace* space = index_->space(db)) __builtin_prefetch(&space->tables[key.slot]);
}

void RecordStore::prefetch_bucket(SpaceId db, const KeyRef& key) const {
    if (const DbSpace* space = index_->space(db)) space->tables[key.slot].prefetch_bucket(key.hash);
}

void RecordStore::prefetch_record(SpaceId db, const KeyRef& key) const {
    if (const DbSpace* space = index_->space(db)) space->tables[key.slot].prefetch_record(key.hash);
}

HashIndex* RecordStore::table(SpaceId db, SlotId slot) {
    DbSpace* const space = index_->space(db);
    return space == nullptr ? nullptr : &space->tables[slot];
}

Lookup RecordStore::lookup(SpaceId db, const KeyRef& key) {
    return look_up_key(*index_, db, key, std::span<const LogAddress, 0>());
}

Lookup RecordStore::lookup_except(SpaceId db, const KeyRef& key, const std::vector<LogAddress>& not_these) {
    return look_up_key(*index_, db, key, not_these);
}

Record* RecordStore::load_cold(SpaceId db, const KeyRef& key, LogAddress address, ValueType type,
                               std::string_view value, int64_t expire_at_ms) {
    if (!index_->exists(db, key.slot)) return nullptr;
    const SlotIndex w = index_->where(db, key.slot);
    const HashIndex::Place place = place_in(w.table, key.hash, address);
    if (place == nullptr) return nullptr;
    Record* const record = Record::create(key.bytes, type, value, expire_at_ms);
    record->set_address(address);
    record->set_access(fresh_access(index_->clock.wall_ms()));
    HashIndex::replace(place, IndexEntry::resident(record));
    index_->account_record(w, record, +1);
    // Older hint files don't say which hashes have fields that expire.
    const int64_t due_ms = index_->has_unknown_hashes ? first_field_expiry_ms(type, value) : kNoExpiry;
    if (due_ms != kNoExpiry) index_->note_expiry(w.shard, static_cast<DbId>(db), key.slot, key.hash, due_ms);
    return record;
}

Result<StoredRecord> RecordStore::read(SpaceId db, const KeyRef& key, LogAddress address, bool may_wait,
                                       KeptBlocks* kept) const {
    if (!address.is_in_table())
        return may_wait ? index_->segments->read(address, 0) : index_->segments->read_cached(address, 0);
    if (table_address::is_of_walk(address))
        return may_wait ? read(address) : fail(ErrorKind::busy, "not cached");
    const auto table = index_->tables.table(key.shard());
    if (table == nullptr || !table_address::has_generation(address, table->generation()))
        return fail(ErrorKind::corrupt, "an address points to a table that was replaced");
    return table->find(db, {key.bytes, hash64(key.bytes, hash_seed_), key.slot}, may_wait, kept);
}

Result<StoredRecord> RecordStore::read(LogAddress address) const {
    if (!address.is_in_table()) return index_->segments->read(address, 0);
    if (!table_address::is_of_walk(address))
        return fail(ErrorKind::invalid, "the address of a lookup can't be read without its key");
    return index_->tables.windows().read(
        *index_->tables.table(shard_of(table_address::point_of(address).slot)), address);
}

/// True if a record that was read from a table still stands for the key, and the index has no entry for that.
bool RecordStore::is_only_in_table(SpaceId db, const KeyRef& key, LogAddress address,
                                   const StoredRecord& stored) {
    const ShardTier& tier = index_->tables.tier(key.shard());
    if (stored.is_absent || stored.key != key.bytes || stored.db != db || !tier.shows(db) ||
        !table_address::has_generation(address, tier.table->generation()) ||
        stored.lsn != tier.table->listing().watermark || tier.is_superseded(db, key))
        return false;
    if (tier.merge != nullptr) index_->drop_merged(db, key.slot, position_of(key.hash));
    return index_->resident(db, key) == nullptr;
}

Record* RecordStore::load_from_table(SpaceId db, const KeyRef& key, LogAddress address,
                                     const StoredRecord& stored) {
    if (!is_only_in_table(db, key, address, stored)) return nullptr;
    const SlotIndex w = index_->where(db, key.slot);
    Record* const record = Record::create(stored.key, stored.type, stored.value, stored.expire_at_ms);
    record->set_address(table_address::kTableBacked);
    record->set_access(fresh_access(index_->clock.wall_ms()));
    index_->insert_resident(w, key.hash, record);
    w.part.table_backed.add(1);
    // These policies take their samples from the wheel.
    if (record->has_expiry() && is_volatile(index_->policy.load(std::memory_order_relaxed)))
        index_->note_expiry(w.shard, static_cast<DbId>(db), key.slot, key.hash, record->expire_at_ms());
    return record;
}

bool RecordStore::install(SpaceId db, const KeyRef& key, LogAddress address, const StoredRecord& stored) {
    StoreShard& shard = index_->shards[key.shard()];
    if (stored.value_damaged) shard.damaged_reads.add(1);
    if (stored.value_damaged || stored.key != key.bytes || stored.kind != format::RecordKind::put)
        return false;
    Record* const record = address.is_in_table()
                               ? load_from_table(db, key, address, stored)
                               : load_cold(db, key, address, stored.type, stored.value, stored.expire_at_ms);
    if (record == nullptr) return false;
    record->set_pinned(true);
    shard.cold_reads.add(1);
    return true;
}

void RecordStore::unpin(SpaceId db, const KeyRef& key) {
    const Lookup found = lookup(db, key);
    if (found.state == Lookup::State::resident) found.record->set_pinned(false);
}

// ---- changes

/// A pending record changes once more: what it held so far needn't be written.
void WriteBatch::log_at_end(Record* record) {
    Pending& pending = pending_[record->address().units];
    if (pending.change == kLater) return;
    // In the middle it stays, and the later one counts.
    if (pending.change + 1 == log_.size()) log_.drop_last();
    pending.change = kLater;
    later_bytes_ += logged_size(record);
}

/// Encodes the current state of each record that was changed in place, or more than once.
void WriteBatch::encode_rest() {
    for (Pending& pending : pending_) {
        const Record* const record = pending.record;
        if (record == nullptr || pending.change != kLater) continue;
        const KeyRef key{record->key(), 0, pending.slot};
        pending.change = static_cast<uint32_t>(
            log_.add_put(pending.db, key, record->type(), record->value(), record->expire_at_ms()));
    }
}

/// The record's copy in the log, or its change that still waits in the batch, is no longer the newest.
inline void RecordStore::forget_log_copy(WriteBatch& batch, StoreShard& shard, Record* record,
                                         size_t logged_value_size) {
    if (__builtin_expect(record->dirty(), 0)) {
        const uint32_t in_batch = shard.dirty.of(record).in_batch;
        if (in_batch != DirtyPage::kNotInBatch) batch.edited_[in_batch].record = nullptr;
        return index_->forget_dirty(shard, record);
    }
    const LogAddress address = record->address();
    if (record->pending()) {
        batch.pending_[address.units].record = nullptr;
        record->set_pending(false);
    } else if (address) {
        index_->segments->remove_live(address, logged_size(record, logged_value_size));
        if (!index_->logging()) index_->unlogged_changes.store(true, std::memory_order_relaxed);
    } else {
        return;
    }
    record->set_address({});
}

/// The batch's last change is this record's.
inline void RecordStore::note_logged(WriteBatch& batch, SpaceId db, SlotId slot, Record* record) {
    if (!index_->logging()) return;
    record->set_pending(true);
    record->set_address({batch.pending_.size()});
    batch.pending_.push_back({record, static_cast<uint32_t>(batch.log_.size() - 1), db, slot});
    batch.note_shard(shard_of(slot));
}

/// The other record takes the place of this one, in the log as well.
void RecordStore::move_record(WriteBatch& batch, const SlotIndex& w, uint64_t hash, Record* record,
                              Record* moved) {
    moved->set_access(record->access());
    moved->set_address(record->address());
    moved->set_pinned(record->pinned());
    moved->set_pending(record->pending());
    if (record->pending()) batch.pending_[record->address().units].record = moved;
    if (record->dirty()) {
        moved->set_dirty(true);
        DirtyPage& page = w.shard.dirty.of(record);
        page.record = moved;
        if (page.in_batch != DirtyPage::kNotInBatch) batch.edited_[page.in_batch].record = moved;
    }
    index_->replace_record(w, hash, record, moved);
}

void RecordStore::log_tombstone(WriteBatch& batch, SpaceId db, const KeyRef& key) {
    if (!index_->logging()) return;
    batch.log_.add_tombstone(db, key);
    batch.note_shard(key.shard());
}

/// Call it before each change of a key. `old`: its record in RAM, or null.
void RecordStore::supersede(SpaceId db, const KeyRef& name, Record* old, Change change) {
    ShardTier& tier = index_->tables.tier(name.shard());
    if (tier.table == nullptr && tier.merge == nullptr) return;
    const KeyRef key{name.bytes, name.hash != 0 ? name.hash : hash64(name.bytes, hash_seed_), name.slot};
    const bool was_backed = old != nullptr && is_table_backed(old);
    if (was_backed) {
        const SlotIndex w = index_->where(db, key.slot);
        old->set_address({});
        w.part.table_backed.add(-1);
        if (!index_->logging()) index_->unlogged_changes.store(true, std::memory_order_relaxed);
        // The table's list of due times no longer covers the key.
        if (const int64_t due_ms = first_expiry_ms(*old); due_ms != kNoExpiry && change != Change::deletion)
            index_->note_expiry(w.shard, static_cast<DbId>(db), key.slot, key.hash, due_ms);
    }
    // A new key is looked for as well, because its writer may have passed by a record that it couldn't read.
    const bool is_being_merged = tier.merge != nullptr && change != Change::insertion;
    const bool is_in_table = was_backed || ((old == nullptr || change == Change::deletion) &&
                                            tier.shows(db) && tier.table->may_contain(db, key));
    if (!is_being_merged && !is_in_table) return;
    index_->tables.supersede(tier, KeyId::of(db, key, hash_seed_));
    tier.deletions += change == Change::deletion ? 1 : 0;
}

Record* RecordStore::put(WriteBatch& batch, SpaceId db, const KeyRef& key, Record* old, ValueType type,
                         std::string_view value, int64_t expire_at_ms) {
    tell_watcher(db, key);
    StoreIndex& index = *index_;
    const SlotIndex w = index.where(db, key.slot);
    if (__builtin_expect(old != nullptr && may_own_pages(old->type()), 0)) {
        const auto had = page_owner(old->type(), old->value());
        const auto has = page_owner(type, value);
        if (had && (!has || has->collection != had->collection)) condemn(batch, db, key.slot, *had);
    }
    if (index.has_tables()) supersede(db, key, old, old == nullptr ? Change::insertion : Change::update);
    const bool expires = expire_at_ms != kNoExpiry;
    const int64_t old_expiry = old != nullptr ? old->expire_at_ms() : kNoExpiry;
    const int64_t due_ms = first_expiry_ms(type, value, expire_at_ms);
    const int64_t old_due_ms = due_ms != kNoExpiry && old != nullptr ? first_expiry_ms(*old) : kNoExpiry;
    if (expires && expires_by_fields(type, value, expire_at_ms)) w.part.expires_by_fields.add(1);
    if (old_expiry != kNoExpiry && expires_by_fields(*old)) w.part.expires_by_fields.add(-1);
    Record* record = old;
    batch.touched_ = true;
    const bool again = old != nullptr && old->pending();
    // Before the record is written: encoding reads key and value, and reading what was just stored stalls
    // until the record's lines, which are seldom in the cache, have taken it.
    if (again)
        batch.log_at_end(old);
    else if (index.logging())
        batch.log_.add_put(db, key, type, value, expire_at_ms);
    if (old == nullptr) {
        record = Record::create(key.bytes, type, value, expire_at_ms);
        record->set_access(fresh_access(batch.now_ms_));
        index.insert_resident(w, key.hash, record);
        w.part.keys.add(1);
    } else {
        if (lrm_.load(std::memory_order_relaxed)) old->set_access(lru_access(batch.now_ms_));
        if (!again) forget_log_copy(batch, w.shard, old, old->value_size());
        if (old->has_expiry() == expires && old->assign_in_place(value)) {
            old->set_type(type);
            if (expires) old->set_expire_at_ms(expire_at_ms);
        } else {
            // Created before the old one goes: key and value may be views of it.
            record = Record::create(key.bytes, type, value, expire_at_ms);
            old->set_pinned(false);
            move_record(batch, w, key.hash, old, record);
        }
    }
    if (expires != (old_expiry != kNoExpiry)) w.part.expires.add(expires ? 1 : -1);
    if (due_ms != kNoExpiry && (old_due_ms == kNoExpiry || due_ms < old_due_ms))
        index.note_expiry(w.shard, db, key.slot, key.hash, due_ms);
    if (!again) note_logged(batch, db, key.slot, record);
    return record;
}

void RecordStore::touch_value(WriteBatch& batch, SpaceId db, const KeyRef& key, Record* record,
                              size_t size_before) {
    tell_watcher(db, key);
    batch.touched_ = true;
    if (record->pending()) return batch.log_at_end(record);
    if (index_->has_tables()) supersede(db, key, record, Change::update);
    forget_log_copy(batch, index_->shards[key.shard()], record, size_before);
    note_logged(batch, db, key.slot, record);
    if (!index_->logging()) return;
    batch.pending_.back().change = WriteBatch::kLater;
    batch.later_bytes_ += logged_size(record);
}

Record* RecordStore::splice_value(WriteBatch& batch, SpaceId db, const KeyRef& key, Record* record,
                                  size_t offset, size_t removed, size_t added) {
    if (record->splice_in_place(offset, removed, added)) return record;
    const SlotIndex w = index_->where(db, key.slot);
    const std::string_view old = record->value();
    const std::string_view no_bytes_yet(nullptr, old.size() - removed + added);
    Record* const moved = Record::create(record->key(), record->type(), no_bytes_yet, record->expire_at_ms());
    char* const to = moved->mutable_value();
    const std::string_view tail = old.substr(offset + removed);
    if (offset != 0) std::memcpy(to, old.data(), offset);
    if (!tail.empty()) std::memcpy(to + offset + added, tail.data(), tail.size());
    move_record(batch, w, key.hash, record, moved);
    return moved;
}

Record* RecordStore::mark_edited(WriteBatch& batch, SpaceId db, const KeyRef& key, Record* record) {
    // A record with long lengths can't show the mark, so copying it would gain nothing.
    const size_t key_size = record->key_size(), value_size = record->value_size();
    const bool is_long =
        Record::size_for(key_size, value_size, false) > Record::kHeader + key_size + value_size;
    if (is_long || record->edited()) return record;
    Record* const moved =
        Record::create(record->key(), record->type(), record->value(), record->expire_at_ms(), true);
    move_record(batch, index_->where(db, key.slot), key.hash, record, moved);
    return moved;
}

Record* RecordStore::set_expiry(WriteBatch& batch, SpaceId db, const KeyRef& key, Record* record,
                                int64_t expire_at_ms) {
    return put(batch, db, key, record, record->type(), record->value(), expire_at_ms);
}

void RecordStore::erase(WriteBatch& batch, SpaceId db, const KeyRef& key, Record* record, Removal why) {
    tell_watcher(db, key);
    const SlotIndex w = index_->where(db, key.slot);
    batch.touched_ = true;
    if (const auto owner = page_owner(record->type(), record->value()); owner && why != Removal::moved)
        condemn(batch, db, key.slot, *owner);
    if (index_->has_tables()) supersede(db, key, record, Change::deletion);
    forget_log_copy(batch, w.shard, record, record->value_size());
    log_tombstone(batch, db, key);
    index_->remove_entry(w, key.hash, place_in(w.table, key.hash, record));
    if (record->has_expiry()) w.part.expires.add(-1);
    if (expires_by_fields(*record)) w.part.expires_by_fields.add(-1);
    index_->account_record(w, record, -1);
    if (why == Removal::expired) w.shard.expired.add(1);
    if (why == Removal::evicted) w.shard.evicted.add(1);
    Record::destroy(record);
}

bool RecordStore::erase_from_table(WriteBatch& batch, SpaceId db, const KeyRef& key, LogAddress address,
                                   const StoredRecord& stored) {
    if (!is_only_in_table(db, key, address, stored)) return false;
    batch.touched_ = true;
    if (const auto owner = page_owner(stored.type, stored.value)) condemn(batch, db, key.slot, *owner);
    ShardTier& tier = index_->tables.tier(key.shard());
    index_->tables.supersede(tier, KeyId::of(db, key, hash_seed_));
    ++tier.deletions;
    log_tombstone(batch, db, key);
    if (!index_->logging()) index_->unlogged_changes.store(true, std::memory_order_relaxed);
    if (!stored.is_in_lost_block) index_->uncount({db, key, stored.type, stored.value, stored.expire_at_ms});
    return true;
}

bool RecordStore::erase_cold(WriteBatch& batch, SpaceId db, const KeyRef& key, LogAddress address,
                             const StoredRecord& stored, Removal why) {
    tell_watcher(db, key);
    if (address.is_in_table()) {
        if (!erase_from_table(batch, db, key, address, stored)) return false;
        if (why == Removal::expired) index_->shards[key.shard()].expired.add(1);
        return true;
    }
    if (!index_->exists(db, key.slot)) return false;
    const SlotIndex w = index_->where(db, key.slot);
    const HashIndex::Place place = place_in(w.table, key.hash, address);
    if (place == nullptr) return false;
    batch.touched_ = true;
    if (const auto owner = page_owner(stored.type, stored.value)) condemn(batch, db, key.slot, *owner);
    if (index_->has_tables()) supersede(db, key, nullptr, Change::deletion);
    log_tombstone(batch, db, key);
    if (!index_->logging()) index_->unlogged_changes.store(true, std::memory_order_relaxed);
    index_->remove_entry(w, key.hash, place);
    index_->segments->remove_live(address, stored.padded_size);
    if (stored.expire_at_ms != kNoExpiry) w.part.expires.add(-1);
    if (expires_by_fields(stored.type, stored.value, stored.expire_at_ms)) w.part.expires_by_fields.add(-1);
    if (why == Removal::expired) w.shard.expired.add(1);
    return true;
}

/// Returns whether a table has entries of the database.
bool RecordStore::flush_tables(DbId db) {
    bool had_any = false;
    for (unsigned shard = 0; shard < kShards; ++shard) {
        ShardTier& tier = index_->tables.tier(static_cast<ShardId>(shard));
        had_any |= tier.shows(db);
        tier.flushed.set(db);
        if (tier.merge != nullptr) tier.merge->flushed.set(db);
    }
    return had_any;
}

void RecordStore::flush_db(WriteBatch& batch, DbId db, bool lazily) {
    if (ChangeWatcher* const watcher = watcher_.load(std::memory_order_acquire)) watcher->on_flush(db);
    moved_keys_.remove_database(db);
    const bool is_in_tables = index_->has_tables() && flush_tables(db);
    if (index_->space(db) == nullptr && index_->space(pages_of(db)) == nullptr && !is_in_tables) return;
    if (index_->logging()) {
        batch.log_.add_flush(db);  // of its pages, too
        for (unsigned shard = 0; shard < kShards; ++shard) batch.note_shard(static_cast<ShardId>(shard));
    } else {
        index_->unlogged_changes.store(true, std::memory_order_relaxed);
    }
    // Changes of this batch to the database that are encoded stay in the log, where the flush record undoes
    // them.
    for (WriteBatch::Pending& pending : batch.pending_) {
        if (pending.record == nullptr || database_of(pending.db) != db) continue;
        pending.record->set_pending(false);
        pending.record->set_address({});
        pending.record = nullptr;
    }
    for (WriteBatch::EditedPage& edited : std::span(batch.edited_).first(batch.edited_count_)) {
        if (edited.record != nullptr &&
            database_of(index_->shards[shard_of(edited.slot)].dirty.of(edited.record).db) == db)
            edited.record = nullptr;
    }
    index_->flush_space(pages_of(db), lazily);
    index_->flush_space(db, lazily);
}

void RecordStore::swap_dbs(WriteBatch& batch, unsigned a, unsigned b) {
    TORC_CHECK(a < index_->physical.size() && b < index_->physical.size());
    if (a == b) return;
    const DbId was = index_->physical[a].load(std::memory_order_relaxed);
    index_->physical[a].store(index_->physical[b].load(std::memory_order_relaxed), std::memory_order_relaxed);
    index_->physical[b].store(was, std::memory_order_relaxed);
    if (!index_->logging()) return;
    batch.log_.add_swap(static_cast<DbId>(a), static_cast<DbId>(b));
    std::swap(index_->logged_physical[a], index_->logged_physical[b]);
    for (unsigned shard = 0; shard < kShards; ++shard) batch.note_shard(static_cast<ShardId>(shard));
}

Lsn RecordStore::commit(WriteBatch& batch) {
    StoreIndex& index = *index_;
    if (batch.empty()) return 0;
    if (batch.edited_count_ != 0) encode_deltas(batch);
    if (batch.later_bytes_ != 0) batch.encode_rest();
    // Edits of a page may have cancelled each other out.
    const Lsn lsn = batch.log_.empty() ? 0 : index.log->append(batch.log_, batch.now_ms_);
    for (const WriteBatch::Pending& pending : batch.pending_) {
        if (pending.record == nullptr) continue;
        const LogBatch::Change& change = batch.log_.change(pending.change);
        pending.record->set_pending(false);
        pending.record->set_address(change.address);
        index.segments->add_live(change.address, change.size);
    }
    if (lsn != 0)
        for (const ShardId shard : batch.shards_)
            index.shards[shard].lsn.store(lsn, std::memory_order_relaxed);
    batch.log_.clear();
    batch.pending_.clear();
    if (batch.pending_.capacity() > kKeptPending) batch.pending_.shrink_to_fit();
    batch.shards_.clear();
    batch.later_bytes_ = 0;
    return lsn;
}

// ---- Changes of pages that are logged as deltas. A page turns dirty with its first edit, collects its edits
// in the batch, and commit() encodes them. Any record that is logged for the page afterwards makes it clean
// again.

/// Null when the page has to be logged whole.
ChangedRanges* RecordStore::edits_of(WriteBatch& batch, SpaceId db, SlotId slot, Record* record,
                                     size_t size_before) {
    if (!index_->logs_deltas.load(std::memory_order_relaxed) || record->pending()) return nullptr;
    if (!record->dirty()) {
        // Deltas need an image above the watermark, because recovery ignores older ones.
        if (index_->has_tables() &&
            (is_table_backed(record) || index_->tables.tier(shard_of(slot)).merge != nullptr))
            return nullptr;
        const uint32_t image_bytes = logged_size(record, size_before);
        const uint64_t limit = index_->dirty_limit.load(std::memory_order_relaxed);
        if (!record->address() || index_->dirty_bytes.load(std::memory_order_relaxed) + image_bytes > limit)
            return nullptr;
        index_->make_dirty(db, slot, record, image_bytes);
    }
    DirtyPage& page = index_->shards[shard_of(slot)].dirty.of(record);
    if (page.in_batch != DirtyPage::kNotInBatch) return &batch.edited_[page.in_batch].edits;
    page.in_batch = static_cast<uint32_t>(batch.edited_count_++);
    if (page.in_batch == batch.edited_.size()) batch.edited_.emplace_back();
    WriteBatch::EditedPage& edited = batch.edited_[page.in_batch];
    edited.record = record;
    edited.slot = slot;
    edited.edits.clear();
    batch.later_bytes_ += kDeltaBytesPerRange;
    return &edited.edits;
}

void RecordStore::prefetch_for_change(SlotId slot, const Record* page) const {
    if (!page->dirty()) return;
    const DirtyPage& entry = index_->shards[shard_of(slot)].dirty.of(page);
    __builtin_prefetch(static_cast<const void*>(&entry.record), 1);
    __builtin_prefetch(&entry.has_delta, 1);  // may be on the next cache line
}

void RecordStore::touch_page(WriteBatch& batch, SpaceId db, const KeyRef& key, Record* record,
                             size_t size_before, std::span<const PageSplice> splices) {
    if (splices.empty()) return;
    note_change(record, batch.now_ms_);
    ChangedRanges* const edits = edits_of(batch, db, key.slot, record, size_before);
    if (edits == nullptr) return touch_value(batch, db, key, record, size_before);
    batch.touched_ = true;
    for (const PageSplice& splice : splices) {
        edits->add(splice);
        batch.later_bytes_ += kDeltaBytesPerRange + splice.added;
    }
}

Record* RecordStore::put_page(WriteBatch& batch, SpaceId db, const KeyRef& key, Record* old,
                              std::string_view bytes) {
    // The image of a page that has lost a quarter costs about as much as finding the difference.
    const bool is_logged_whole = old == nullptr || bytes.size() < old->value_size() / 4 * 3;
    ChangedRanges* const edits =
        is_logged_whole ? nullptr : edits_of(batch, db, key.slot, old, old->value_size());
    if (edits == nullptr) return put(batch, db, key, old, kPageType, bytes, kNoExpiry);
    batch.touched_ = true;
    edits->add_difference(old->value(), bytes);
    batch.later_bytes_ += edits->added_bytes();
    Record* const record = splice_value(batch, db, key, old, 0, old->value_size(), bytes.size());
    if (!bytes.empty()) std::memcpy(record->mutable_value(), bytes.data(), bytes.size());
    return record;
}

Record* RecordStore::put_spliced_cell(WriteBatch& batch, const KeyRef& key, Record* old,
                                      std::string_view value, std::span<const PageSplice> splices) {
    TORC_CHECK(old->type() == ValueType::cell && !old->has_expiry());
    if (!index_->admits_key_deltas || splices.empty())
        return put(batch, 0, key, old, ValueType::cell, value, kNoExpiry);
    tell_watcher(0, key);
    const size_t size_before = old->value_size();
    Record* const record = splice_value(batch, 0, key, old, 0, size_before, value.size());
    std::memcpy(record->mutable_value(), value.data(), value.size());
    touch_page(batch, 0, {record->key(), key.hash, key.slot}, record, size_before, splices);
    return record;
}

/// Neighbouring pages of one collection share a record.
void RecordStore::encode_deltas(WriteBatch& batch) {
    DeltaWriter& writer = batch.delta_;
    std::optional<std::tuple<SpaceId, SlotId, uint64_t>> open;
    const auto close = [&] {
        if (!open) return;
        batch.log_.add_delta(std::get<0>(*open), std::get<1>(*open), writer.key(), writer.value());
        batch.note_shard(shard_of(std::get<1>(*open)));
    };
    uint64_t growth = 0;  // modulo 2^64
    for (const WriteBatch::EditedPage& edited : std::span(batch.edited_).first(batch.edited_count_)) {
        Record* const record = edited.record;
        if (record == nullptr) continue;
        DirtyPage& page = index_->shards[shard_of(edited.slot)].dirty.of(record);
        page.in_batch = DirtyPage::kNotInBatch;
        const std::string_view name = record->key(), bytes = record->value();
        if (!is_worth_a_delta(edited.edits, bytes.size())) {
            touch_value(batch, page.db, {name, 0, page.slot}, record, bytes.size());
            continue;
        }
        check_coverage(page, edited.edits);
        if (edited.edits.ranges().empty()) continue;
        page.link = page.has_delta ? page.link + 1 : checksum32(bytes);
        const DeltaLink link{page.link, !std::exchange(page.has_delta, true)};
        const bool is_page = holds_pages(page.db);
        if (const std::tuple of(page.db, page.slot, is_page ? load_le<uint64_t>(name.data()) : 0);
            !is_page || open != of) {
            close();
            open = of;
            writer.begin(std::get<2>(of));
        }
        if (is_page)
            writer.add(load_le<PageNumber>(name.data() + sizeof(uint64_t)), link, edited.edits.ranges(),
                       bytes);
        else
            writer.write_of_key(name, link, edited.edits.ranges(), bytes);
        growth -= page.bytes;
        page.bytes = logged_size(record);
        growth += page.bytes;
    }
    close();
    if (growth != 0) index_->dirty_bytes.fetch_add(growth, std::memory_order_relaxed);
    writer.trim();
    batch.edited_count_ = 0;
    if (batch.edited_.size() > kKeptEditedPages) {
        batch.edited_.resize(kKeptEditedPages);
        batch.edited_.shrink_to_fit();
    }
}

void RecordStore::log_whole(WriteBatch& batch, const DirtyPage& page) {
    Record* const record = page.record;
    touch_value(batch, page.db, {record->key(), 0, page.slot}, record, record->value_size());
    batch.shards_.clear();  // an image tells nothing new, so no reply has to wait for it
}

// ---- Pages that stay where they are, at their *home*, when their key is renamed to another slot or moved to
// another database (format/pages.h).
//
// The home record is pinned in RAM from its creation or from startup on, so finding the pages never reads the
// disk. A flag per shard and one per store keep that look-up away from all other values.

Record* RecordStore::home_record(PagePlace of_key, uint64_t collection) {
    if (!has_home_records_[shard_of(of_key.slot)]) return nullptr;
    const PageName name(collection, PageName::kHome);
    return lookup(pages_of(of_key.db), name.ref(of_key.slot, hash_seed_)).record;
}

void RecordStore::note_home_record(PagePlace of_key, uint64_t collection, std::string_view value) {
    has_home_records_[shard_of(of_key.slot)] = true;
    has_moved_pages_.store(true, std::memory_order_relaxed);
    if (const PagePlace home = decode_home(value, of_key.db); home.db != of_key.db)
        moved_keys_.add({collection, of_key, home, std::string(value.substr(kOtherHomeBytes))});
}

PagePlace RecordStore::find_home(PagePlace of_key, uint64_t collection) {
    const Record* const home = home_record(of_key, collection);
    return home == nullptr ? of_key : decode_home(home->value(), of_key.db);
}

PagePlace RecordStore::home_of_key(DbId db, const KeyRef& key) {
    const PagePlace own{db, key.slot};
    if (!has_home_records_[key.shard()]) return own;
    const Record* const record = lookup(db, key).record;
    const auto owner = record == nullptr ? std::nullopt : page_owner(record->type(), record->value());
    return owner ? find_home(own, owner->collection) : own;
}

void RecordStore::pass_pages_on(WriteBatch& batch, uint64_t collection, PagePlace from, PagePlace to,
                                std::string_view key) {
    const PagePlace home = home_of_pages(from, collection);
    if (from == to && home.db == to.db) return;
    const PageName name(collection, PageName::kHome);
    if (Record* const old = home_record(from, collection))
        erase(batch, pages_of(from.db), name.ref(from.slot, hash_seed_), old, Removal::deleted);
    if (home.db != from.db) moved_keys_.remove(collection);
    if (home == to) return;
    const std::string value = encode_home(home, to.db, key);
    put(batch, pages_of(to.db), name.ref(to.slot, hash_seed_), nullptr, kHomeType, value, kNoExpiry)
        ->set_pinned(true);
    note_home_record(to, collection, value);
}

Result<void> RecordStore::load_home_record(const RecoveredKey& key) {
    const auto stored = index_->segments->read(key.address, 0);
    if (!stored && stored.error().kind != ErrorKind::corrupt) return fail(stored.error());
    const bool is_valid = stored && !stored->value_damaged && stored->key.size() == PageName::kBytes &&
                          is_valid_home(stored->value);
    if (is_valid && install(key.db, {stored->key, key.hash, key.slot}, key.address, *stored))
        note_home_record({static_cast<DbId>(key.db), key.slot}, load_le<uint64_t>(stored->key.data()),
                         stored->value);
    else
        log_warning(
            "The record that locates the pages of a renamed or moved key in slot {} is damaged. See `torc "
            "check`",
            key.slot);
    return {};
}

void RecordStore::condemn(WriteBatch& batch, SpaceId db, SlotId slot, const PageOwner& owner) {
    // The mark goes to the pages' database, so that a flush takes both or neither.
    const PagePlace of_key{static_cast<DbId>(db), slot};
    const PagePlace of_mark{home_of_pages(of_key, owner.collection).db, slot};
    if (of_mark != of_key) pass_pages_on(batch, owner.collection, of_key, of_mark, {});
    mark_unnamed_pages(batch, of_mark.db, slot, owner);
    free_unnamed_pages(of_mark.db, slot, owner);
}

void RecordStore::mark_unnamed_pages(WriteBatch& batch, SpaceId db, SlotId slot, const PageOwner& owner) {
    const PageName name(owner.collection, PageName::kCondemned);
    char bound[sizeof(PageNumber)];
    store_le(bound, owner.bound);
    put(batch, pages_of(db), name.ref(slot, hash_seed_), nullptr, kCondemnedType, {bound, sizeof bound},
        kNoExpiry);
}

void RecordStore::free_unnamed_pages(SpaceId db, SlotId slot, const PageOwner& owner) {
    index_->condemned.add({pages_of(db), slot, {}, owner, 0});
}

// ---- access clocks and memory

void RecordStore::set_access_clock(MaxmemoryPolicy policy, unsigned lfu_log_factor,
                                   unsigned lfu_decay_minutes) {
    lfu_ = policy == MaxmemoryPolicy::allkeys_lfu || policy == MaxmemoryPolicy::volatile_lfu;
    lrm_ = policy == MaxmemoryPolicy::allkeys_lrm || policy == MaxmemoryPolicy::volatile_lrm;
    lfu_log_factor_ = lfu_log_factor;
    lfu_decay_minutes_ = lfu_decay_minutes;
}

void RecordStore::touch(Record* record, int64_t now_ms) {
    uint32_t access = lru_access(now_ms);
    if (lfu_.load(std::memory_order_relaxed)) {
        const unsigned counter =
            lfu_counter(record->access(), now_ms, lfu_decay_minutes_.load(std::memory_order_relaxed));
        access = lfu_access(
            lfu_increment(counter, lfu_log_factor_.load(std::memory_order_relaxed), thread_rng().next()),
            now_ms);
    }
    // No write, no dirty cache line.
    if (access != record->access() && !lrm_.load(std::memory_order_relaxed)) record->set_access(access);
}

uint64_t RecordStore::idle_seconds(const Record* record, int64_t now_ms) const {
    return lru_idle_seconds(record->access(), now_ms);
}

unsigned RecordStore::frequency(const Record* record, int64_t now_ms) const {
    return lfu_counter(record->access(), now_ms, lfu_decay_minutes_.load(std::memory_order_relaxed));
}

void RecordStore::set_idle_seconds(Record* record, uint64_t seconds, int64_t now_ms) {
    if (lfu_.load(std::memory_order_relaxed)) return;
    record->set_access(static_cast<uint32_t>(lru_access(now_ms) - seconds) & 0xffffff);
}

void RecordStore::set_frequency(Record* record, unsigned frequency, int64_t now_ms) {
    if (lfu_.load(std::memory_order_relaxed)) record->set_access(lfu_access(frequency, now_ms));
}

uint64_t RecordStore::used_bytes() const {
    return static_cast<uint64_t>(std::max<int64_t>(0, index_->used.load(std::memory_order_relaxed)));
}

uint64_t RecordStore::other_bytes() const {
    return static_cast<uint64_t>(index_->other.load(std::memory_order_relaxed));
}

bool RecordStore::has_cold(SpaceId db, ShardId shard) const {
    const DbSpace* const space = index_->space(db);
    return space != nullptr && space->parts[shard].keys.get() > space->parts[shard].resident.get();
}

StoreStats RecordStore::stats() const {
    StoreStats sum;
    for (unsigned db = 0; db < index_->spaces.size(); ++db) {
        const DbSpace* space = index_->space(static_cast<SpaceId>(db));
        if (space == nullptr) continue;
        const bool pages = holds_pages(static_cast<SpaceId>(db));
        sum.index_bytes += sizeof(DbSpace);
        for (const ShardCounts& part : space->parts) {
            if (!pages) {
                sum.keys += part.keys.count();
                sum.resident_keys += part.resident.count();
            }
            sum.record_bytes += part.record_bytes.count();
            sum.index_bytes += part.index_bytes.count();
        }
    }
    for (const StoreShard& shard : index_->shards) {
        sum.expired_keys += shard.expired.count();
        sum.evicted_keys += shard.evicted.count();
        sum.unloaded_keys += shard.unloaded.count();
        sum.cold_reads += shard.cold_reads.count();
        sum.damaged_reads += shard.damaged_reads.count();
    }
    return sum;
}

// ---- shards

bool RecordStore::refers_to(SpaceId db, SlotId slot, uint64_t hash, LogAddress address) const {
    if (!index_->exists(db, slot)) return false;
    return index_->where(db, slot).table.match(hash, [&](IndexEntry entry, HashIndex::Place) {
        if (entry.is_cold()) return entry.address() == address;
        if (entry.record()->dirty())
            return index_->shards[shard_of(slot)].dirty.of(entry.record()).image == address;
        return !entry.record()->pending() && entry.record()->address() == address;
    });
}

Lsn RecordStore::shard_lsn(ShardId shard) const {
    return index_->shards[shard].lsn.load(std::memory_order_relaxed);
}

ShardLock& RecordStore::shard_lock(ShardId shard) {
    if (__builtin_expect(shard == kUndeclaredKeys, 0)) return index_->undeclared_keys;
    return index_->shards[shard].lock;
}

}  // namespace torc
