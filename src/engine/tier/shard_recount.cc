#include "engine/tier/shard_recount.h"

#include <algorithm>
#include <map>
#include <mutex>
#include <vector>

#include "engine/log/record_heads.h"

namespace torc {
namespace {

/// Finds out how wrong the counts were at one moment. Changes since then have been counted correctly.
class ShardRecount {
  public:
    /// The shard is locked.
    ShardRecount(SegmentSet& segments, MergedIndex& index, const ShardTier& tier, ShardId shard)
        : index_(index), tier_(tier), shard_(shard), superseded_(tier.superseded), log_(segments) {
        for (const SpaceId space : index_.spaces())
            if (tier_.shows(space)) censuses_[space] = index_.take_census(shard_, space);
        for (const auto& [space, census] : censuses_)
            for (const LogAddress address : census.cold) log_.keep(address);
    }

    /// Returns the ranges in which entries are missing.
    Result<std::vector<TableRange>> count_table(const ShardTable& table) {
        if (table.is_missing())
            return std::vector{TableRange{.first = {.slot = static_cast<SlotId>(shard_ * kSlotsPerShard)}}};
        TableCursor cursor(table.file());
        for (;;) {
            const auto next = cursor.next();
            if (!next) return fail(next.error());
            if (*next == nullptr) break;
            const TableEntry& entry = **next;
            const auto census = censuses_.find(entry.space);
            if (census != censuses_.end() &&
                !superseded_.contains(KeyId::of(entry.space, entry.key, table.hash_seed())))
                census->second.uncounted.add(entry.type, entry.value, entry.expire_at_ms);
        }
        std::vector<TableRange> lost = cursor.damage();
        normalize_ranges(lost);
        return lost;
    }

    Result<void> count_cold_entries() {
        for (auto& [space, census] : censuses_) {
            KeyCounts& counts = census.uncounted;
            std::ranges::sort(census.cold, {}, &LogAddress::units);
            auto read = log_.read(census.cold, [&counts](size_t, const RecordHead* head) {
                const RecordHead known = head == nullptr ? RecordHead{} : *head;
                counts.add(known.type, known.value, known.expire_at_ms);
            });
            if (!read) return read;
        }
        return {};
    }

    void correct() {
        const std::lock_guard guard(index_.shard_lock(shard_));
        // A flush meanwhile has set the counts right.
        for (const auto& [space, census] : censuses_)
            if (tier_.shows(space)) index_.add_counts(shard_, space, census.uncounted);
    }

  private:
    MergedIndex& index_;
    const ShardTier& tier_;
    const ShardId shard_;
    std::map<SpaceId, MergedIndex::Census> censuses_;
    const SupersededKeys superseded_;
    LogSnapshot log_;
};

}  // namespace

Result<void> recount_damaged_shard(SegmentSet& segments, MergedIndex& index, TableSet& tables,
                                   ShardId shard) {
    const auto table = tables.table(shard);
    for (std::vector<TableRange> known = table->file()->footer().damage;;) {
        std::unique_lock lock(index.shard_lock(shard));
        index.log_copies_again(known);
        ShardRecount recount(segments, index, tables.tier(shard), shard);
        lock.unlock();
        const auto lost = recount.count_table(*table);
        if (!lost) return fail(lost.error());
        if (*lost == known) {
            if (auto counted = recount.count_cold_entries(); !counted) return counted;
            recount.correct();
            table->set_counted_damage(known);
            return {};
        }
        known = *lost;  // the copies in RAM of these ranges have to be saved first
    }
}

}  // namespace torc
