// The tables' part of walks, and the views of tables that are read without a lock.
#include <algorithm>

#include "engine/store_impl.h"

namespace torc {
namespace {

constexpr unsigned kPositionShift = 64 - HashIndex::kPositionBits;  // from the index's positions to a table's
constexpr uint64_t kEntriesPerScanStep = 4;
constexpr unsigned kWindowsAheadOfScan = 8;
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

}  // namespace

bool Store::Impl::has_table_run(SpaceId db, SlotId slot) const {
    if (!tables.is_active()) return false;
    const ShardTier& tier = tables.tier(shard_of(slot));
    return tier.shows(db) && (tier.table->entries(slot, db) != 0 || tier.table->is_damaged());
}

void Store::Impl::visit_entry(SlotId slot, IndexEntry entry, Among among, const VisitEntry& visit) const {
    Record* const record = entry.is_cold() ? nullptr : entry.record();
    const LogAddress address = record == nullptr ? entry.address() : record->address();
    const bool may_be_left_to_table =
        among == Among::outside_table || (among == Among::all && record == nullptr);
    if (may_be_left_to_table && tables.is_active() && (record == nullptr || !record->pending())) {
        if (address == table_address::kTableBacked || tables.tier(shard_of(slot)).merged(address) != nullptr)
            return;
    }
    visit(record, address);
}

/// False for an entry that no longer counts, or that is in RAM as well.
bool Store::Impl::is_walked_in_table(const TableEntry& entry) const {
    return !tables.tier(entry.key.shard()).is_superseded(entry.space, entry.key) &&
           resident(entry.space, entry.key) == nullptr;
}

/// The range lies in one run.
void Store::Impl::walk_table(const TableRange& range, const VisitEntry& visit) const {
    const ShardTable& table = *tables.tier(shard_of(range.first.slot)).table;
    for (TablePoint point = range.first; point <= range.last; point = after_window(table, point)) {
        const auto window = tables.windows().get(table, point);
        if (!window) {
            visit(nullptr, unreadable_at(table, point, window.error().kind));
            continue;
        }
        if (!(*window)->is_complete && table.is_damaged() && point == (*window)->range.first)
            visit(nullptr, unreadable_at(table, point, ErrorKind::corrupt));
        for (const TableWindow::Entry& kept : (*window)->entries)
            if (range.contains(kept.entry.point()) && is_walked_in_table(kept.entry))
                visit(nullptr, kept.address);
    }
}

/// One step of a SCAN through index and table. Both parts cover the same positions under one hold of the
/// lock, so a key is met whichever of the two has it at that moment.
uint64_t Store::Impl::scan_both(DbId db, SlotId slot, uint64_t position, const VisitEntry& visit) const {
    const TablePoint first{slot, db, position << kPositionShift};
    const ShardTable& table = *tables.tier(shard_of(slot)).table;
    const uint64_t last = std::min(TableWindows::range_at(table, first).last.position,
                                   TableWindows::range_at(table, first, kEntriesPerScanStep).last.position);
    uint64_t end = (last >> kPositionShift) + 1;
    HashIndex& index = space(db)->tables[slot];
    const uint64_t bucket_end = index.walk(position, [&](IndexEntry entry, HashIndex::Place) {
        const auto [lowest, highest] = index.positions_of(entry, position);
        if (lowest < end && highest >= position) visit_entry(slot, entry, Among::all, visit);
    });
    end = std::min(end, bucket_end);
    walk_table({first, {slot, db, (end << kPositionShift) - 1}}, visit);
    return end;
}

void Store::Impl::match_in_table(DbId db, SlotId slot, uint64_t hash, const VisitEntry& visit) const {
    constexpr uint64_t kUnknownBits =
        (uint64_t{1} << 14) - 1;  // of the position: the caller may know only 50
    const ShardTable& table = *tables.tier(shard_of(slot)).table;
    const TablePoint first{slot, db, table_position(hash) & ~kUnknownBits};
    if (tables.windows().cached(table, first) != nullptr)
        return walk_table({first, {slot, db, first.position | kUnknownBits}}, visit);
    const auto is_complete = table.read({first, {slot, db, first.position | kUnknownBits}},
                                        [&](const TableEntry& entry, LogAddress at) {
                                            if (is_walked_in_table(entry)) visit(nullptr, at);
                                        });
    if (!is_complete || !*is_complete)
        visit(nullptr,
              unreadable_at(table, first, is_complete ? ErrorKind::corrupt : is_complete.error().kind));
}

/// `tries_all`: gives up only if no entry of the table counts.
Lookup Store::Impl::random_in_table(DbId db, ShardId shard, Rng& random, bool tries_all) const {
    const ShardTier& tier = tables.tier(shard);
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
        walk_table(TableWindows::range_at(table, point), [&](Record*, LogAddress address) {
            if (random.below(++seen) == 0) result = {Lookup::State::cold, nullptr, address};
        });
        point = after_window(table, point);
        if (shard_of(point.slot) != shard) point.slot = static_cast<SlotId>(shard * kSlotsPerShard);
        if (point == start) break;
    }
    return result;
}

bool Store::scan_would_block(DbId db, uint64_t cursor) const {
    const Impl& im = *impl_;
    if (!im.tables.is_active()) return false;
    TablePoint point = scan_point(db, cursor);
    const ShardId shard = shard_of(point.slot);
    for (; shard_of(point.slot) == shard; point = {static_cast<SlotId>(point.slot + 1), db, 0}) {
        if (im.has_table_run(db, point.slot))
            return im.tables.windows().cached(*im.tables.tier(shard).table, point) == nullptr;
        if (im.exists(db, point.slot)) break;
    }
    return false;
}

void Store::read_ahead_of_scan(DbId db, uint64_t cursor) const {
    const TableSet& tables = impl_->tables;
    TablePoint point = scan_point(db, cursor);
    for (unsigned windows = 0; windows < kWindowsAheadOfScan && point.slot < kSlots;) {
        const auto table = tables.table(shard_of(point.slot));
        if (table == nullptr || !table->has_database(db) ||
            (table->entries(point.slot, db) == 0 && !table->is_damaged())) {
            point = {static_cast<SlotId>(point.slot + 1), db, 0};
            continue;
        }
        if (!tables.windows().get(*table, point)) return;  // the walk will meet the error itself
        ++windows;
        point = after_window(*table, point);
    }
}

// ---- without a lock

TableSlice Store::table_slice(SpaceId db, ShardId shard) const {
    const ShardTier& tier = impl_->tables.tier(shard);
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

}  // namespace torc
