// Switching the log on while running: the log gets a base of everything that's there, and every change from
// the switch on.
//
// Changes made while the log was off may have hidden or removed records that older segments still hold. So
// the switch begins, under all shard locks, with a flush record per database: nothing older comes back at the
// next start. (When no such change was made there's nothing to hide, and what is logged needs no second
// copy.) Then each shard is gone over in short holds. A key that changes meanwhile is logged by its own
// change; being written twice does no harm. Until OK is answered nothing more is promised than while the log
// was off.
//
// The flush records hide the tables too. Their keys would not fit into the index, so each table is merged
// once more instead, which gives it a watermark above the flush records.
//
// The switch is atomic. The manifest is frozen until the base is complete and synced, so an earlier start
// discards all of this, and finds the previous save. After a failure it stays frozen for the next attempt.
#pragma once

#include <thread>
#include <vector>

#include "base/io/log.h"
#include "engine/log/segment_set.h"
#include "engine/store/store_index.h"
#include "engine/tier/table_merger.h"

namespace torc {

class LogBase {
  public:
    explicit LogBase(StoreIndex& index) : index_(index), segments_(*index.segments) {}

    /// Call it first. Blocks on the disk.
    Result<void> keep_previous_save() {
        index_.log->retry();
        if (auto sealed = index_.log->close(); !sealed) return sealed;
        if (!segments_.is_manifest_frozen()) index_.tables.files().keep_below(segments_.new_table_id());
        return segments_.freeze_manifest();
    }

    /// Fails if a table is missing: it can't be merged, so flush records would hide it for good. A table that
    /// was put back gets merged. Blocks on the disk and on shard locks.
    Result<void> check_tables() {
        const auto tables = index_.tables.tables();
        TableFiles& files = index_.tables.files();
        for (const auto& table : *tables) {
            if (table == nullptr || table->forgets_damage() || !is_shown(table->listing().shard)) continue;
            const std::string path = files.path_of(table->listing().id);
            if (!table->is_missing() && files.disk().exists(path)) continue;
            if (table->file() == nullptr || !TableCursor(table->file()).next())
                return fail(ErrorKind::corrupt,
                            path + " is missing, and switching the log on would lose its keys");
            table->want_rewrite();
        }
        return {};
    }

    /// With all shards locked: a start for the log that hides what it held, and the order of the databases.
    void begin() {
        everything_ = index_.unlogged_changes.exchange(false, std::memory_order_relaxed);
        if (everything_)
            for (unsigned db = 0; db < index_.databases; ++db) batch_.add_flush(static_cast<DbId>(db));
        for (size_t i = 0; i < index_.physical.size(); ++i) {
            if (index_.logged_physical[i] == index_.physical[i]) continue;
            size_t j = i + 1;
            while (index_.logged_physical[j] != index_.physical[i]) ++j;
            batch_.add_swap(static_cast<DbId>(i), static_cast<DbId>(j));
            std::swap(index_.logged_physical[i], index_.logged_physical[j]);
        }
        if (!batch_.empty()) index_.log->append(batch_, index_.clock.wall_ms());
        index_.log_on.store(true, std::memory_order_release);
    }

    /// Blocks on the disk and on shard locks. The caller holds the merger's mutex.
    Result<void> copy(TableMerger& merger) {
        for (unsigned db = 0; db < index_.spaces.size(); ++db) {
            if (index_.space(static_cast<SpaceId>(db)) == nullptr) continue;
            for (unsigned slot = 0; slot < kSlots; ++slot)
                if (auto copied = copy_table(static_cast<SpaceId>(db), static_cast<SlotId>(slot)); !copied)
                    return copied;
        }
        if (everything_ && index_.has_tables()) {
            if (auto merged = merger.merge_all(TableMerger::Scope::tables); !merged) return merged;
        }
        return commit();
    }

  private:
    /// A cold key whose copy may still be in the log's buffer.
    struct ColdCopy {
        HashIndex::Place place;
        LogAddress from, to;
        uint32_t from_bytes, to_bytes;
    };

    Result<void> commit() {
        if (auto written = flush(); !written) return written;
        if (auto synced = index_.log->sync(); !synced) return synced;
        if (auto committed = segments_.commit_manifest(); !committed) return committed;
        index_.tables.files().keep_below(0);
        index_.tables.files().remove_retired();
        return {};
    }

    Result<void> flush() {
        Log& log = *index_.log;
        while (!log.flush()) {
            if (log.state() != Log::State::ok) return fail(ErrorKind::io, log.state_message());
            std::this_thread::yield();  // another thread is writing
        }
        return {};
    }

    bool is_shown(ShardId shard) {
        const std::lock_guard guard(index_.shards[shard].lock);
        for (unsigned db = 0; db < index_.databases; ++db)
            if (index_.tables.tier(shard).shows(static_cast<SpaceId>(db))) return true;
        return false;
    }

    Result<void> wait_for_room() {
        if (index_.wait_for_log_room()) return {};
        return fail(ErrorKind::io, index_.log->state_message());
    }

    void write(const SlotIndex& w, SpaceId db, SlotId slot, Record* record) {
        const KeyRef key{record->key(), hash64(record->key(), index_.hash_seed), slot};
        batch_.clear();
        batch_.add_put(db, key, record->type(), record->value(), record->expire_at_ms());
        const Lsn lsn = index_.log->append(batch_, index_.clock.wall_ms());
        if (record->dirty()) index_.forget_dirty(w.shard, record);
        if (record->address()) index_.segments->remove_live(record->address(), logged_size(record));
        record->set_address(batch_.change(0).address);
        index_.segments->add_live(batch_.change(0).address, batch_.change(0).size);
        w.shard.lsn.store(lsn, std::memory_order_relaxed);
    }

    /// The shard stays locked until point_at_copies(). Otherwise a fetch or compaction could change the
    /// entry, which would keep a record that the flush record hides.
    Result<void> copy_cold(const SlotIndex& w, LogAddress from, HashIndex::Place place) {
        const auto stored = index_.segments->read(from, 0);
        if (!stored && stored.error().kind != ErrorKind::corrupt) return fail(stored.error());
        if (!stored || stored->value_damaged) {
            log_warning("The log is switched on without a damaged key, which a restart will remove: {}",
                        stored ? fmt::format("{:?}", stored->key) : stored.error().message);
            return {};
        }
        const KeyRef key{stored->key, hash64(stored->key, index_.hash_seed), stored->slot};
        Log& log = *index_.log;
        batch_.clear();
        batch_.add_put(stored->db, key, stored->type, stored->value, stored->expire_at_ms);
        w.shard.lsn.store(log.append(batch_, index_.clock.wall_ms()), std::memory_order_relaxed);
        cold_.push_back({place, from, batch_.change(0).address, stored->padded_size, batch_.change(0).size});
        return {};
    }

    /// Cold keys are read from the file, so their copies are written first.
    Result<void> point_at_copies() {
        if (auto written = flush(); !written) return written;
        for (const ColdCopy& cold : cold_) {
            HashIndex::replace(cold.place, IndexEntry::cold(cold.to));
            segments_.add_live(cold.to, cold.to_bytes);
            segments_.remove_live(cold.from, cold.from_bytes);
        }
        cold_.clear();
        return {};
    }

    Result<void> copy_table(SpaceId db, SlotId slot) {
        Result<void> copied;
        for (uint64_t position = 0; copied && position < HashIndex::kEndPosition;) {
            if (auto room = wait_for_room(); !room) return room;
            std::lock_guard guard(index_.shards[shard_of(slot)].lock);
            if (!index_.exists(db, slot)) return {};
            const SlotIndex w = index_.where(db, slot);
            position = w.table.walk(position, [&](IndexEntry entry, HashIndex::Place place) {
                if (entry.is_cold()) {
                    if (everything_ && copied) copied = copy_cold(w, entry.address(), place);
                } else if (is_table_backed(entry.record())) {
                    return;
                } else if (everything_ || (!entry.record()->dirty() && !entry.record()->address())) {
                    write(w, db, slot, entry.record());
                }
            });
            if (copied && !cold_.empty()) copied = point_at_copies();
        }
        return copied;
    }

    StoreIndex& index_;
    SegmentSet& segments_;
    bool everything_ = false;  // also what has a place in the log already
    LogBatch batch_;
    std::vector<ColdCopy> cold_;  // of one bucket
};

}  // namespace torc
