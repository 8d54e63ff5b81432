#include "engine/store.h"

#include <algorithm>
#include <functional>

#include "engine/all_shards_locked.h"
#include "engine/index/record_ttl.h"
#include "engine/log/record_heads.h"
#include "engine/log/segment_set.h"
#include "engine/store/checkpointer.h"
#include "engine/store/defragmenter.h"
#include "engine/store/log_base.h"
#include "engine/store/page_freer.h"
#include "engine/store/store_eviction.h"
#include "engine/store/store_expiry.h"
#include "engine/store/store_merged_index.h"
#include "engine/store/warmer.h"

namespace torc {
namespace {

using VisitEntry = std::function<void(Record*, LogAddress)>;

constexpr unsigned kPositionShift = 64 - HashIndex::kPositionBits;  // from the index's positions to a table's
constexpr uint64_t kEntriesPerScanStep = 4;
constexpr unsigned kWindowsForRandomEntry = 4;

TablePoint scan_point(DbId db, uint64_t cursor) {
    return {static_cast<SlotId>((cursor >> HashIndex::kPositionBits) % kSlots), db, cursor << kPositionShift};
}

/// An address that stands for entries which the walk has missed. Reading it tells corruption from a failed
/// read.
LogAddress unreadable_at(const ShardTable& table, const TablePoint& point, ErrorKind why) {
    const unsigned number = why == ErrorKind::corrupt ? table_address::kLost : table_address::kReadFailed;
    return table_address::of_walk(table.generation(), point, number);
}

/// The first point of the next window: in the same run, or at the start of the next slot.
TablePoint after_window(const ShardTable& table, const TablePoint& point) {
    const uint64_t last = TableWindows::range_at(table, point).last.position;
    if (last == UINT64_MAX) return {static_cast<SlotId>(point.slot + 1), point.space, 0};
    return {point.slot, point.space, last + 1};
}

/// A cursor is 14 bits slot and 38 bits position in the slot's table.
constexpr uint64_t cursor_of(SlotId slot, uint64_t position) {
    return (uint64_t{slot} << HashIndex::kPositionBits) + position;
}
static_assert(cursor_of(kSlots - 1, HashIndex::kEndPosition - 1) < (1ULL << 53));

Result<void> open_tables(StoreIndex& index, Disk& disk, const Store::Options& options,
                         RecoveryReport& report) {
    SegmentSet& set = *index.segments;
    return index.tables.open(
        disk,
        {.directory = options.directory, .directory_id = set.directory_id(), .hash_seed = index.hash_seed},
        set.tables(), report);
}

/// The table isn't read, so any key that the log has may supersede one of its entries.
void note_recovered(StoreIndex& index, const RecoveredKey& key) {
    ShardTier& tier = index.tables.tier(shard_of(key.slot));
    if (!tier.shows(key.db) || !is_kept_in_tables(key.db, key.type)) return;
    index.tables.supersede(tier, {key.db, key.slot, key.hash, key.hash2});
    tier.deletions += key.is_deletion ? 1 : 0;
}

/// Adds the key to the index. The two lists get the records that the start must still read.
void add_recovered(StoreIndex& index, const RecoveredKey& key, std::vector<RecoveredKey>& homes,
                   std::vector<LogAddress>& unclassified) {
    if (index.has_tables()) note_recovered(index, key);
    if (key.is_deletion) return;
    if (__builtin_expect(holds_pages(key.db) && key.type == kCondemnedType, 0))
        index.condemned.add({key.db, key.slot, key.hash, {}, 0});
    if (__builtin_expect(holds_pages(key.db) && key.type == kHomeType, 0)) homes.push_back(key);
    const SlotIndex w = index.where(key.db, key.slot);
    index.change_index(w, [&](HashIndex::Context& context) {
        w.table.insert(key.hash, IndexEntry::cold(key.address), context);
    });
    w.part.keys.add(1);
    index.has_unknown_hashes |= key.fields == RecoveredKey::Fields::unknown;
    // Due at once, since only the record tells when its first field expires.
    if (key.fields == RecoveredKey::Fields::expire) index.note_expiry(w.shard, key.db, key.slot, key.hash, 0);
    if (key.expire_at_ms == kNoExpiry) return;
    w.part.expires.add(1);
    if (key.expiry == RecoveredKey::Expiry::fields) w.part.expires_by_fields.add(1);
    if (key.expiry == RecoveredKey::Expiry::unknown) unclassified.push_back(key.address);
    if (key.fields != RecoveredKey::Fields::expire)
        index.note_expiry(w.shard, key.db, key.slot, key.hash, key.expire_at_ms);
}

void count_tables(StoreIndex& index, RecoveryReport& report) {
    for (unsigned shard = 0; shard < kShards; ++shard) {
        ShardTier& tier = index.tables.tier(static_cast<ShardId>(shard));
        if (tier.table == nullptr) continue;
        for (size_t db = 0; db < report.flushed_at.size(); ++db)
            tier.flushed[db] = report.flushed_at[db] > tier.table->listing().watermark;
        index.tables.freeze(tier);
        if (tier.table->is_damaged()) index.make_space(0);  // so that walks meet the damage
        if (tier.table->file() == nullptr) continue;
        for (const TableRun& run : tier.table->file()->footer().runs) {
            if (!tier.shows(run.space)) continue;
            ShardCounts& part = index.where(run.space, run.slot).part;
            part.keys.add(static_cast<int64_t>(run.entries));
            part.expires.add(static_cast<int64_t>(run.entries_with_ttl + run.entries_expiring_by_fields));
            part.expires_by_fields.add(static_cast<int64_t>(run.entries_expiring_by_fields));
            if (!holds_pages(run.space)) report.keys += run.entries;
        }
    }
}

/// At the start: reads the expiring hashes whose hint files don't say whether their keys have a TTL.
void count_expiring_by_fields(StoreIndex& index, std::vector<LogAddress> hashes) {
    if (hashes.empty()) return;
    std::ranges::sort(hashes, {}, &LogAddress::units);
    // A record that can't be read is only missing from this count. The command that needs it reports the
    // error.
    (void)LogSnapshot(*index.segments, hashes).read(hashes, [&](size_t, const RecordHead* head) {
        if (head != nullptr && expires_by_fields(head->type, head->value, head->expire_at_ms))
            index.where(head->db, static_cast<SlotId>(head->slot % kSlots)).part.expires_by_fields.add(1);
    });
}

/// Visits an entry of the index, unless the walk leaves its key to the table.
void visit_entry(const StoreIndex& index, SlotId slot, IndexEntry entry, Among among,
                 const VisitEntry& visit) {
    Record* const record = entry.is_cold() ? nullptr : entry.record();
    const LogAddress address = record == nullptr ? entry.address() : record->address();
    const bool may_be_left_to_table =
        among == Among::outside_table || (among == Among::all && record == nullptr);
    const bool has_address = record == nullptr || (!record->pending() && !record->dirty());
    if (may_be_left_to_table && index.tables.is_active() && has_address) {
        if (address == table_address::kTableBacked ||
            index.tables.tier(shard_of(slot)).merged(address) != nullptr)
            return;
    }
    visit(record, address);
}

/// False for an entry that no longer counts, or that is in RAM as well.
bool is_walked_in_table(const StoreIndex& index, const TableEntry& entry) {
    return !index.tables.tier(entry.key.shard()).is_superseded(entry.space, entry.key) &&
           index.resident(entry.space, entry.key) == nullptr;
}

/// The range lies in one run.
void walk_table(const StoreIndex& index, const TableRange& range, const VisitEntry& visit) {
    const ShardTable& table = *index.tables.tier(shard_of(range.first.slot)).table;
    for (TablePoint point = range.first; point <= range.last; point = after_window(table, point)) {
        const auto window = index.tables.windows().get(table, point);
        if (!window) {
            visit(nullptr, unreadable_at(table, point, window.error().kind));
            continue;
        }
        if (!(*window)->is_complete && table.is_damaged() && point == (*window)->range.first)
            visit(nullptr, unreadable_at(table, point, ErrorKind::corrupt));
        for (const TableWindow::Entry& kept : (*window)->entries)
            if (range.contains(kept.entry.point()) && is_walked_in_table(index, kept.entry))
                visit(nullptr, kept.address);
    }
}

/// One step of a SCAN through index and table. Both parts cover the same positions under one hold of the
/// lock, so a key is met whichever of the two has it at that moment.
uint64_t scan_both(const StoreIndex& index, DbId db, SlotId slot, uint64_t position,
                   const VisitEntry& visit) {
    const TablePoint first{slot, db, position << kPositionShift};
    const ShardTable& table = *index.tables.tier(shard_of(slot)).table;
    const uint64_t last = std::min(TableWindows::range_at(table, first).last.position,
                                   TableWindows::range_at(table, first, kEntriesPerScanStep).last.position);
    uint64_t end = (last >> kPositionShift) + 1;
    HashIndex& entries = index.space(db)->tables[slot];
    const uint64_t bucket_end = entries.walk(position, [&](IndexEntry entry, HashIndex::Place) {
        const auto [lowest, highest] = entries.positions_of(entry, position);
        if (lowest < end && highest >= position) visit_entry(index, slot, entry, Among::all, visit);
    });
    end = std::min(end, bucket_end);
    walk_table(index, {first, {slot, db, (end << kPositionShift) - 1}}, visit);
    return end;
}

void match_in_table(const StoreIndex& index, DbId db, SlotId slot, uint64_t hash, const VisitEntry& visit) {
    constexpr uint64_t kUnknownBits =
        (uint64_t{1} << 14) - 1;  // of the position: the caller may know only 50
    const ShardTable& table = *index.tables.tier(shard_of(slot)).table;
    const TablePoint first{slot, db, table_position(hash) & ~kUnknownBits};
    if (index.tables.windows().cached(table, first) != nullptr)
        return walk_table(index, {first, {slot, db, first.position | kUnknownBits}}, visit);
    const auto is_complete = table.read({first, {slot, db, first.position | kUnknownBits}},
                                        [&](const TableEntry& entry, LogAddress at) {
                                            if (is_walked_in_table(index, entry)) visit(nullptr, at);
                                        });
    if (!is_complete || !*is_complete)
        visit(nullptr,
              unreadable_at(table, first, is_complete ? ErrorKind::corrupt : is_complete.error().kind));
}

/// `tries_all`: gives up only if no entry of the table counts.
Lookup random_in_table(const StoreIndex& index, DbId db, ShardId shard, Rng& random, bool tries_all) {
    const ShardTier& tier = index.tables.tier(shard);
    if (!tier.shows(db) || tier.table->file() == nullptr || tier.table->file()->entries(db) == 0) return {};
    const ShardTable& table = *tier.table;
    TablePoint point{static_cast<SlotId>(shard * kSlotsPerShard), db, random.next()};
    for (uint64_t n = random.below(table.file()->entries(db)); n >= table.entries(point.slot, db);
         ++point.slot)
        n -= table.entries(point.slot, db);
    const TablePoint start = point = TableWindows::range_at(table, point).first;
    Lookup result;
    uint64_t seen = 0;
    for (unsigned tries = 0; seen == 0 && (tries_all || tries < kWindowsForRandomEntry); ++tries) {
        walk_table(index, TableWindows::range_at(table, point), [&](Record*, LogAddress address) {
            if (random.below(++seen) == 0) result = {Lookup::State::cold, nullptr, address};
        });
        point = after_window(table, point);
        if (shard_of(point.slot) != shard) point.slot = static_cast<SlotId>(shard * kSlotsPerShard);
        if (point == start) break;
    }
    return result;
}

}  // namespace

struct Store::Parts {
    Parts(StoreIndex& index, RecordStore& records, const Options& options)
        : checkpointer(index, records, options.log.segment_bytes),
          page_freer(index, records, checkpointer),
          eviction(index, records, checkpointer, page_freer, options.random_seed),
          expiry(index, records),
          defragmenter(index, records),
          warmer(index, records, eviction),
          merged_index(index, records) {}

    Checkpointer checkpointer;
    PageFreer page_freer;
    StoreEviction eviction;
    StoreExpiry expiry;
    Defragmenter defragmenter;
    Warmer warmer;
    StoreMergedIndex merged_index;
};

Store::Store(std::unique_ptr<StoreIndex> index, Disk& disk, const Options& options)
    : RecordStore(std::move(index)),
      disk_(disk),
      options_(options),
      parts_(std::make_unique<Parts>(*index_, *this, options)) {}
Store::~Store() = default;

Result<std::unique_ptr<Store>> Store::open(Disk& disk, const Clock& clock, const Options& options) {
    auto segments = SegmentSet::open(disk, options.directory, options.random_seed, options.databases);
    if (!segments) return fail(segments.error());
    auto index = std::make_unique<StoreIndex>(clock, std::move(*segments), options.databases);
    return std::unique_ptr<Store>(new Store(std::move(index), disk, options));
}

Result<RecoveryReport> Store::load() {
    TORC_CHECK(index_->log == nullptr);
    auto expected = [this](SlotId slot, SpaceId db, uint64_t keys) {
        const SlotIndex w = index_->where(db, slot);
        index_->change_index(w, [&](HashIndex::Context& context) { w.table.reserve(keys, context); });
    };
    RecoveryReport of_tables;
    if (auto opened = open_tables(*index_, disk_, options_, of_tables); !opened) return fail(opened.error());
    std::vector<LogAddress> unclassified;
    std::vector<RecoveredKey> homes;
    auto on_key = [&](const RecoveredKey& key) { add_recovered(*index_, key, homes, unclassified); };
    auto on_progress = [this](double done) { progress_.store(std::min(done, 0.999), std::memory_order_relaxed); };
    auto report = index_->segments->recover(expected, on_key, on_progress);
    if (!report) return fail(report.error());
    report->unreadable_ranges += of_tables.unreadable_ranges;
    report->messages.insert(report->messages.end(), of_tables.messages.begin(), of_tables.messages.end());
    count_tables(*index_, *report);
    if (auto redone = parts_->checkpointer.redo(*report); !redone) return fail(redone.error());
    count_expiring_by_fields(*index_, std::move(unclassified));
    for (const RecoveredKey& home : homes)
        if (auto loaded = load_home_record(home); !loaded) return fail(loaded.error());
    for (size_t i = 0; i < report->databases.size() && i < index_->physical.size(); ++i) {
        index_->physical[i].store(report->databases[i], std::memory_order_relaxed);
        index_->logged_physical[i] = report->databases[i];
    }
    if (options_.all_types) {
        const auto admitted = index_->segments->admit_all_types();
        if (!admitted) return fail(admitted.error());
        index_->admits_deltas = *admitted >= kManifestWithDeltas;
        index_->admits_key_deltas = *admitted > kManifestWithDeltas;
    }
    auto log = Log::open(*index_->segments, index_->clock, report->highest_lsn + 1, options_.log);
    if (!log) return fail(log.error());
    index_->log = std::move(*log);
    index_->log_on.store(options_.log_enabled, std::memory_order_release);
    index_->logs_deltas.store(options_.log_enabled && index_->admits_deltas, std::memory_order_relaxed);
    limit_dirty_bytes(UINT64_MAX);
    merger_ = std::make_unique<TableMerger>(
        ShardMerge::Context{*index_->segments, *index_->log, parts_->merged_index, index_->tables,
                            index_->table_hook},
        index_->clock, options_.databases, options_.log.segment_bytes);
    is_loaded_.store(true, std::memory_order_release);
    progress_.store(1, std::memory_order_release);  // only now may other threads use the store
    return report;
}

Result<void> Store::set_log_enabled(bool on) {
    std::lock_guard switching(switch_mutex_);
    if (on == index_->logging()) return {};
    const std::lock_guard merging(merger_->mutex());
    merger_->stop();
    if (!on) {
        index_->logs_deltas.store(false, std::memory_order_relaxed);
        checkpoint();
        AllShardsLocked locked(*this);
        index_->log_on.store(false, std::memory_order_relaxed);
        return {};
    }
    LogBase base(*index_);
    if (auto kept = base.keep_previous_save(); !kept) return kept;
    {
        auto checked = base.check_tables();
        AllShardsLocked locked(*this);
        if (!checked && index_->unlogged_changes.load(std::memory_order_relaxed)) return checked;
        base.begin();
    }
    if (auto copied = base.copy(*merger_); !copied) {
        // What the base lacks would be missing at the next start: the next try writes everything again.
        AllShardsLocked locked(*this);
        index_->unlogged_changes.store(true, std::memory_order_relaxed);
        index_->log_on.store(false, std::memory_order_relaxed);
        return copied;
    }
    // Not before: a page that the base hadn't reached would get deltas for an image that the flush record
    // hides.
    index_->logs_deltas.store(index_->admits_deltas, std::memory_order_relaxed);
    return {};
}

double Store::load_progress() const {
    return progress_.load(std::memory_order_acquire);
}
DbId Store::physical_db(unsigned logical) const {
    TORC_CHECK(logical < index_->physical.size());
    return index_->physical[logical].load(std::memory_order_relaxed);
}
Log& Store::log() {
    return *index_->log;
}
SegmentSet& Store::segments() {
    return *index_->segments;
}
bool Store::log_enabled() const {
    return index_->logging();
}
bool Store::is_durable(Lsn lsn) const {
    // A start discards the log until switching it on has ended.
    return log_enabled() && !index_->segments->is_manifest_frozen() && index_->log->synced_lsn() >= lsn;
}
void Store::quiescent(unsigned thread) {
    index_->reclaimer.quiescent(thread);
}
void Store::offline(unsigned thread) {
    index_->reclaimer.offline(thread);
}

// ---- walking

ShardId Store::scan_shard(uint64_t cursor) {
    return shard_of(static_cast<SlotId>((cursor >> HashIndex::kPositionBits) % kSlots));
}

uint64_t Store::first_scan_cursor(ShardId shard) {
    return cursor_of(static_cast<SlotId>(shard * kSlotsPerShard), 0);
}

uint64_t Store::scan_bucket(DbId db, uint64_t cursor, const std::function<void(Record*, LogAddress)>& visit) {
    DbSpace* const space = index_->space(db);
    if (space == nullptr || cursor >= cursor_of(kSlots - 1, HashIndex::kEndPosition)) return 0;
    unsigned slot = static_cast<unsigned>(cursor >> HashIndex::kPositionBits);
    uint64_t position = cursor & (HashIndex::kEndPosition - 1);
    const unsigned shard_end = (slot / kSlotsPerShard + 1) * kSlotsPerShard;
    for (; slot < shard_end; ++slot, position = 0) {
        const auto id = static_cast<SlotId>(slot);
        if (index_->has_table_run(db, id))
            position = scan_both(*index_, db, id, position, visit);
        else if (space->tables[slot].size() == 0)
            continue;
        else
            position = space->tables[slot].walk(position, [&](IndexEntry entry, HashIndex::Place) {
                visit_entry(*index_, id, entry, Among::all, visit);
            });
        if (position < HashIndex::kEndPosition) return cursor_of(static_cast<SlotId>(slot), position);
        ++slot;
        break;
    }
    // On to the next slot that has keys: within the shard its tables are ours to look at, beyond it only the
    // counters are. A key that's present all the time is counted all the time.
    while (slot < kSlots) {
        if (slot % kSlotsPerShard == 0) {
            if (space->parts[slot / kSlotsPerShard].keys.get() > 0) break;
            if (index_->has_tables() && is_table_damaged(static_cast<ShardId>(slot / kSlotsPerShard))) break;
            slot += kSlotsPerShard;
        } else {
            if (space->tables[slot].size() > 0 || index_->has_table_run(db, static_cast<SlotId>(slot))) break;
            ++slot;
        }
    }
    return slot >= kSlots ? 0 : cursor_of(static_cast<SlotId>(slot), 0);
}

bool Store::scan_would_block(DbId db, uint64_t cursor) const {
    if (!index_->tables.is_active()) return false;
    TablePoint point = scan_point(db, cursor);
    const ShardId shard = shard_of(point.slot);
    for (; shard_of(point.slot) == shard; point = {static_cast<SlotId>(point.slot + 1), db, 0}) {
        if (index_->has_table_run(db, point.slot))
            return index_->tables.windows().cached(*index_->tables.tier(shard).table, point) == nullptr;
        if (index_->exists(db, point.slot)) break;
    }
    return false;
}

void Store::read_ahead_of_scan(DbId db, uint64_t cursor, unsigned windows) const {
    const TableSet& tables = index_->tables;
    TablePoint point = scan_point(db, cursor);
    while (windows != 0 && point.slot < kSlots) {
        const auto table = tables.table(shard_of(point.slot));
        if (table == nullptr || !table->has_database(db) ||
            (table->entries(point.slot, db) == 0 && !table->is_damaged())) {
            point = {static_cast<SlotId>(point.slot + 1), db, 0};
            continue;
        }
        if (!tables.windows().get(*table, point)) return;  // the walk will meet the error itself
        --windows;
        point = after_window(*table, point);
    }
}

void Store::walk_slot(DbId db, SlotId slot, const std::function<void(Record*, LogAddress)>& visit,
                      Among among) {
    DbSpace* const space = index_->space(db);
    if (space == nullptr) return;
    constexpr unsigned kBucketsAhead = 4;  // whose records are prefetched
    HashIndex& table = space->tables[slot];
    const auto prefetch = [](IndexEntry entry, HashIndex::Place) {
        if (!entry.is_cold()) __builtin_prefetch(entry.record());
    };
    // Most walks go on in the next slot. Another shard's index may be freed meanwhile (invariant 19).
    for (uint64_t hash = 0; hash < kBucketsAhead && (slot + 1U) % kSlotsPerShard != 0; ++hash)
        space->tables[slot + 1].prefetch_bucket(hash);
    uint64_t ahead = 0;
    for (unsigned i = 1; i < kBucketsAhead; ++i) ahead = table.walk(ahead, prefetch);
    for (uint64_t position = 0; position < HashIndex::kEndPosition;) {
        ahead = table.walk(ahead, prefetch);
        position = table.walk(position, [&](IndexEntry entry, HashIndex::Place) {
            visit_entry(*index_, slot, entry, among, visit);
        });
    }
    if (among == Among::all && index_->has_table_run(db, slot))
        walk_table(*index_, TableRange::of_run(slot, db), visit);
}

void Store::match_hash(DbId db, SlotId slot, uint64_t hash,
                       const std::function<void(Record*, LogAddress)>& visit, Among among) {
    DbSpace* const space = index_->space(db);
    if (space == nullptr) return;
    space->tables[slot].match(hash, [&](IndexEntry entry, HashIndex::Place) {
        visit_entry(*index_, slot, entry, among, visit);
        return false;
    });
    if (among == Among::all && index_->has_table_run(db, slot))
        match_in_table(*index_, db, slot, hash, visit);
}

uint64_t Store::shard_size(DbId db, ShardId shard) const {
    const DbSpace* space = index_->space(db);
    return space == nullptr ? 0 : space->parts[shard].keys.count();
}

uint64_t Store::db_size(SpaceId db) const {
    const DbSpace* space = index_->space(db);
    uint64_t sum = 0;
    if (space != nullptr)
        for (const ShardCounts& part : space->parts) sum += part.keys.count();
    return sum;
}

uint64_t Store::db_expires(DbId db) const {
    const DbSpace* space = index_->space(db);
    uint64_t sum = 0;
    if (space != nullptr)
        for (const ShardCounts& part : space->parts) sum += part.keys_with_ttl();
    return sum;
}

Lookup Store::random_entry(DbId db, ShardId shard, uint64_t random) {
    Lookup result;
    DbSpace* const space = index_->space(db);
    if (space == nullptr || space->parts[shard].keys.get() == 0) return result;
    Rng rng(random);
    // A slot by its size, then a position in it: buckets of the same depth are equally likely.
    const uint64_t in_index = space->index_entries(shard);
    uint64_t index = rng.below(space->parts[shard].keys.count());
    if (index >= in_index) {
        result = random_in_table(*index_, db, shard, rng, in_index == 0);
        if (result.state != Lookup::State::absent || in_index == 0) return result;
        index = rng.below(in_index);
    }
    unsigned slot = unsigned{shard} * kSlotsPerShard;
    while (index >= space->tables[slot].size()) index -= space->tables[slot++].size();
    HashIndex& table = space->tables[slot];
    constexpr int kTries = 16;
    for (int i = 0; result.state == Lookup::State::absent; ++i) {
        uint64_t position = rng.below(HashIndex::kEndPosition);
        uint64_t seen = 0;
        do {
            const uint64_t next = table.walk(position, [&](IndexEntry entry, HashIndex::Place) {
                if (rng.below(++seen) != 0) return;  // each of the bucket with the same chance
                if (entry.is_cold())
                    result = {Lookup::State::cold, nullptr, entry.address()};
                else
                    result = {Lookup::State::resident, entry.record(), {}};
            });
            position = next == HashIndex::kEndPosition ? 0 : next;
            // A table with hardly anything in it: look further instead of elsewhere.
        } while (i >= kTries && seen == 0);
    }
    return result;
}

TableSlice Store::table_slice(SpaceId db, ShardId shard) const {
    const ShardTier& tier = index_->tables.tier(shard);
    if (!tier.shows(db)) return {};
    const auto superseded =
        std::make_shared<SupersededKeys>(tier.frozen == nullptr ? tier.superseded : *tier.frozen);
    if (tier.frozen != nullptr) superseded->insert_all(tier.superseded);
    return {tier.table, superseded, db};
}

Result<void> TableSlice::read(unsigned first_slot, unsigned end_slot, const Visit& visit) const {
    if (empty()) return {};
    const ManifestTable& listing = table_->listing();
    const auto show = [&](const TableEntry& entry, LogAddress address) {
        if (superseded_->size() == 0 ||
            !superseded_->contains(KeyId::of(db_, entry.key, table_->hash_seed())))
            visit(view_of(entry, listing.watermark), address);
    };
    Result<void> result;
    end_slot = std::min(end_slot, (listing.shard + 1U) * kSlotsPerShard);
    for (unsigned slot = std::max<unsigned>(first_slot, listing.shard * kSlotsPerShard); slot < end_slot;
         ++slot) {
        const auto is_complete = table_->read(TableRange::of_run(static_cast<SlotId>(slot), db_), show);
        if (!is_complete && is_complete.error().kind != ErrorKind::corrupt) return fail(is_complete.error());
        if (!is_complete.value_or(false))
            result = fail(ErrorKind::corrupt, table_file_name(listing.id) + ": a block is damaged");
    }
    return result;
}

// ---- memory

void Store::set_memory_policy(uint64_t maxmemory, MaxmemoryPolicy policy, unsigned samples,
                              unsigned lfu_log_factor, unsigned lfu_decay_minutes, bool keeps_keys) {
    set_access_clock(policy, lfu_log_factor, lfu_decay_minutes);
    parts_->eviction.set_memory_policy(maxmemory, keeps_keys ? MaxmemoryPolicy::noeviction : policy, samples);
}

void Store::set_other_bytes(uint64_t bytes) {
    const auto now = static_cast<int64_t>(bytes);
    index_->used.fetch_add(now - index_->other.exchange(now), std::memory_order_relaxed);
}

uint64_t Store::maxmemory() const {
    return index_->maxmemory.load(std::memory_order_relaxed);
}

bool Store::has_freed_all() const {
    return index_->has_freed_all();
}

void Store::count_bytes(int64_t change) {
    index_->used.fetch_add(change, std::memory_order_relaxed);
}

bool Store::unload(SpaceId db, SlotId slot, Record* record) {
    if (!index_->logging() || record->pinned() || record->pending() || !index_->may_unload(record))
        return false;
    const SlotIndex w = index_->where(db, slot);
    index_->unload(w, record, place_in(w.table, hash64(record->key(), index_->hash_seed), record));
    return true;
}

// ---- background work

void Store::recall_for_eviction(int64_t now_ms, WorthMemory is_worth) {
    parts_->eviction.recall_for_eviction(now_ms, is_worth, std::bind_front(&Store::random_entry, this));
}
bool Store::evict_step(WriteBatch& batch, int64_t now_ms, unsigned budget, const OnEvicted& on_evicted,
                       EvictionChoice* choice) {
    return parts_->eviction.evict_step(batch, now_ms, budget, on_evicted, choice);
}
bool Store::eviction_rests(int64_t now_ms) const {
    return parts_->eviction.eviction_rests(now_ms);
}

void Store::shrink_index() {
    parts_->defragmenter.shrink_index();
}
bool Store::defragment_step(void* (*copy_if_sparse)(const void* allocation)) {
    return parts_->defragmenter.defragment_step(copy_if_sparse);
}

unsigned Store::expire_step(WriteBatch& batch, int64_t now_ms, unsigned part, unsigned of, unsigned budget,
                            const OnExpired& on_expired) {
    return parts_->expiry.expire_step(batch, now_ms, part, of, budget, on_expired);
}
bool Store::cold_expiries_wait(int64_t now_ms) const {
    return parts_->expiry.cold_expiries_wait(now_ms);
}
unsigned Store::expire_cold(int64_t now_ms, const OnExpired& on_expired) {
    return parts_->expiry.expire_cold(now_ms, on_expired);
}
int64_t Store::average_ttl_ms(DbId db, int64_t now_ms) {
    return parts_->expiry.average_ttl_ms(db, now_ms);
}

bool Store::warm_step(unsigned budget, WorthMemory is_worth) {
    return parts_->warmer.warm_step(budget, is_worth);
}

bool Store::is_all_in_memory() const {
    return index_->all_in_memory_at.load(std::memory_order_relaxed) ==
           index_->unloads.load(std::memory_order_relaxed);
}

void Store::check_all_in_memory() {
    if (is_all_in_memory() || has_tables() || parts_->checkpointer.has_lost_pages()) return;
    const uint64_t unloads = index_->unloads.load(std::memory_order_acquire);
    for (unsigned db = 0; db < index_->spaces.size(); ++db) {
        const auto space = static_cast<SpaceId>(db);
        if (index_->space(space) == nullptr) continue;
        for (ShardId shard = 0; shard < kShards; ++shard)
            if (has_cold(space, shard)) return;
    }
    index_->all_in_memory_at.store(unloads, std::memory_order_relaxed);
}

void Store::visit_stored(const VisitStored& visit) {
    parts_->warmer.visit_stored(visit);
}

bool Store::free_pages_step(int64_t now_ms) {
    return parts_->page_freer.free_pages_step(now_ms);
}
void Store::hold_pages(uint64_t collection) {
    index_->condemned.hold(collection);
}
void Store::release_pages(uint64_t collection) {
    index_->condemned.release(collection);
}
std::optional<PageOwner> Store::revive_pages(WriteBatch& batch, uint64_t collection) {
    const auto condemned = index_->condemned.withdraw(collection);
    if (!condemned) return std::nullopt;
    const PageName name(collection, PageName::kCondemned);
    const KeyRef mark = name.ref(condemned->slot, hash_seed());
    erase(batch, condemned->db, mark, lookup(condemned->db, mark).record, Removal::deleted);
    return condemned->owner;
}
bool Store::frees_pages() const {
    return index_->condemned.is_freeing();
}

bool Store::checkpoint_step(bool is_urgent) {
    return parts_->checkpointer.checkpoint_step(is_urgent);
}
void Store::checkpoint() {
    parts_->checkpointer.checkpoint();
}
void Store::want_checkpoint() {
    parts_->checkpointer.want_checkpoint();
}
void Store::limit_dirty_bytes(uint64_t bytes) {
    parts_->checkpointer.limit_dirty_bytes(bytes);
}
void Store::set_room_for_images(bool has_room) {
    parts_->checkpointer.set_room_for_images(has_room);
}
bool Store::is_needed_for_redo(uint64_t segment_id, Lsn highest_lsn) {
    return parts_->checkpointer.is_needed_for_redo(segment_id, highest_lsn);
}
CheckpointStats Store::checkpoint_stats() const {
    return parts_->checkpointer.checkpoint_stats();
}

// ---- tables

void Store::set_table_hook(TableHook* hook) {
    index_->table_hook = hook;
    if (merger_ == nullptr) return;
    const std::lock_guard guard(merger_->mutex());
    merger_->set_hook(hook);
}

Result<bool> Store::merge_step(bool is_disk_short) {
    const MergeConditions conditions = parts_->merged_index.conditions(options_.merging, is_disk_short);
    if (!index_->tables.is_active() && !conditions.may_add_tables) return false;
    TableMerger& merger = *merger_;
    const std::unique_lock guard(merger.mutex(), std::try_to_lock);
    if (!guard.owns_lock()) return false;  // the log is being switched
    if (!merger.is_settled()) return merger.settle_step(parts_->merged_index.is_memory_exhausted());
    if (merger.damage_step(index_->logging())) return true;
    if (!index_->logging()) return false;
    return merger.merge_step(conditions);
}

bool Store::help_merge() {
    return is_loaded_.load(std::memory_order_acquire) && merger_->help();
}

Result<void> Store::merge_all(bool unloads) {
    const std::lock_guard guard(merger_->mutex());
    if (!index_->logging() || !index_->admits_deltas) return fail(ErrorKind::refused, "tables need the log");
    if (auto merged = merger_->merge_all(TableMerger::Scope::changed); !merged || !unloads) return merged;
    for (const SpaceId db : parts_->merged_index.spaces())
        for (unsigned slot = 0; slot < kSlots; ++slot)
            parts_->merged_index.unload_table_backed(db, static_cast<SlotId>(slot));
    return {};
}

Result<void> Store::settle_shard(ShardId shard, const std::function<void(const RecordView&)>& on_replaced) {
    TableMerger& merger = *merger_;
    const std::lock_guard guard(merger.mutex());
    auto settled = merger.settle(shard, on_replaced);
    // Neither a node that is still loading nor a reader of a backup may write.
    if (on_replaced || !index_->admits_deltas || !merger.is_settled()) return settled;
    while (merger.damage_step(index_->logging())) {
    }
    return settled;
}

bool Store::merges_lag() const {
    return is_loaded_.load(std::memory_order_acquire) && merger_->lags();
}

bool Store::tables_are_at_rest() const {
    return is_loaded_.load(std::memory_order_acquire) && merger_->is_at_rest();
}

bool Store::has_exact_counts() const {
    return is_loaded_.load(std::memory_order_acquire) && merger_->has_exact_counts();
}

bool Store::has_tables() const {
    return index_->tables.is_active();
}

TableStats Store::table_stats() const {
    if (!is_loaded_.load(std::memory_order_acquire)) return {};
    TableStats stats = index_->tables.stats();
    merger_->add_stats(stats);
    return stats;
}

uint64_t Store::table_generation(ShardId shard) const {
    return index_->tables.generation(shard);
}

std::shared_ptr<const Table> Store::table_reader(ShardId shard) const {
    const auto table = index_->tables.table(shard);
    if (table == nullptr || table->is_missing()) return nullptr;
    return table->file();
}

Result<std::string> Store::table_summary(ShardId shard) const {
    std::shared_ptr<const ShardTable> table;
    {
        const std::lock_guard guard(index_->shards[shard].lock);
        const ShardTier& tier = index_->tables.tier(shard);
        table = tier.table;
        if (table == nullptr || table->is_missing()) return std::string();
        for (const TableRun& run : table->file()->footer().runs)
            if (!tier.shows(run.space)) return std::string();
    }
    return table->file()->read_annex();
}

bool Store::is_table_damaged(ShardId shard) const {
    const auto table = index_->tables.table(shard);
    return table != nullptr && table->is_damaged();
}

void Store::forget_table_damage(ShardId shard) {
    const auto table = index_->tables.table(shard);
    if (table == nullptr) return;
    const TableRange everything;
    parts_->merged_index.log_table_backed(shard, {&everything, 1});
    table->forget_damage();
}

void Store::rewrite_table_soon(ShardId shard) {
    if (const auto table = index_->tables.table(shard); table != nullptr && !table->is_missing())
        table->want_rewrite();
}

// ---- compaction

bool Store::relocate(SpaceId db, SlotId slot, uint64_t hash, LogAddress from, LogAddress to,
                     uint32_t padded) {
    if (!index_->exists(db, slot)) return false;
    const bool found =
        index_->where(db, slot).table.match(hash, [&](IndexEntry entry, HashIndex::Place place) {
            if (entry.is_cold()) {
                if (entry.address() != from) return false;
                HashIndex::replace(place, IndexEntry::cold(to));
                return true;
            }
            if (entry.record()->dirty()) {
                LogAddress& image = index_->shards[shard_of(slot)].dirty.of(entry.record()).image;
                if (image != from) return false;
                image = to;
                return true;
            }
            if (entry.record()->pending() || entry.record()->address() != from) return false;
            entry.record()->set_address(to);
            return true;
        });
    if (!found) return false;
    if (ShardTier& tier = index_->tables.tier(shard_of(slot));
        index_->has_tables() && tier.merge != nullptr) {
        const LogAddress origin = tier.origin_of(from);
        tier.merge->origins[to.units] = origin.units;
    }
    index_->segments->add_live(to, padded);
    index_->segments->remove_live(from, padded);
    return true;
}

bool Store::hides_table_record(const format::HintEntry& tombstone) const {
    if (!index_->tables.is_active() || tombstone.slot >= kSlots) return false;
    const std::lock_guard guard(index_->shards[shard_of(tombstone.slot)].lock);
    const ShardTier& tier = index_->tables.tier(shard_of(tombstone.slot));
    if (tier.table != nullptr && tombstone.lsn <= tier.table->listing().watermark) return false;
    return tier.is_superseded({tombstone.space(), tombstone.slot, tombstone.hash, tombstone.hash2});
}

bool Store::hides_table_records(DbId db, Lsn flushed_at) const {
    const TableSet& tables = index_->tables;
    if (!tables.is_active()) return false;
    if (tables.merging_since.load() < flushed_at)
        return true;  // first: a merge installs its table before it ends
    const auto all = tables.tables();
    return std::ranges::any_of(*all, [&](const auto& table) {
        return table != nullptr && table->has_database(db) && table->listing().watermark < flushed_at;
    });
}

}  // namespace torc
