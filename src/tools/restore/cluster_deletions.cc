#include "tools/restore/cluster_deletions.h"

#include <algorithm>
#include <utility>

#include "cluster/ring/cell_levels.h"
#include "keyspace/entries/position_records.h"
#include "repl/cell/cell.h"
#include "tools/restore/moment.h"

namespace torc {
namespace {

/// Returns the cell if the record stores one that is a tombstone.
std::optional<CellView> tombstone_cell_in(const RecordView& record) {
    if (record.kind != format::RecordKind::put || record.type != ValueType::cell) return std::nullopt;
    const auto cell = CellView::parse(record.value);
    return cell && !cell->exists() ? cell : std::nullopt;
}

}  // namespace

void ClusterDeletions::begin_frame(const CatalogChain& chain, Lsn frame) {
    chain_ = &chain;
    frame_ = frame;
    copies_.begin_frame(ms_of_lsn(frame));
}

/// The node's ring at the time of the frame, or null.
const RingTable* ClusterDeletions::ring() {
    ChainRing& ring = rings_[chain_];
    const std::string_view note = note_at(chain_->chain.rings, ms_of_lsn(frame_));
    if (std::exchange(ring.note, note.data()) != note.data()) {
        ring.table.reset();
        if (auto state = decode_ring(note)) ring.table.emplace(std::move(*state));
    }
    return ring.table ? &*ring.table : nullptr;
}

/// False for a copy that the node only keeps for others, and for a key that moves to another slot.
bool ClusterDeletions::is_clients_key(const RecordView& record) {
    const RingTable* const table = ring();
    const ShardId shard = shard_of(record.slot);
    return table != nullptr && shard < kShards && table->owns(chain_->node, shard) &&
           !table->state().colocation.rules.is_misplaced(record.key);
}

bool ClusterDeletions::lacks_a_log_of(ShardId shard) {
    return std::ranges::any_of(ring()->owners(shard), [this](NodeId owner) {
        return std::ranges::none_of(catalog_.chains, [&](const CatalogChain& each) {
            return each.node == owner && each.chain.covers(ms_of_lsn(frame_));
        });
    });
}

void ClusterDeletions::take_position(const RecordView& record) {
    const auto stored = parse_position_record(record.key, record.value, chain_->node);
    if (!stored || stored->position.number == StoredPosition::kBroken) return;
    if (const auto entries = copies_.reach(chain_->node, stored->group, stored->position))
        new_entries_.push_back({*entries, stored->time_ms});
}

void ClusterDeletions::take_lock_table(const RecordView& record) {
    const bool is_empty = record.kind == format::RecordKind::tombstone || tombstone_cell_in(record);
    const Lsn locked = lock_times_.note_change(chain_->node, record.key, frame_, is_empty);
    Lsn& earliest = locked_since_.try_emplace(shard_of(record.slot), locked).first->second;
    earliest = std::min(earliest, locked);
}

void ClusterDeletions::take(const RecordView& record) {
    if (holds_pages(record.db)) {
        if (record.kind == format::RecordKind::put) take_position(record);
    } else if (is_lock_table(record.key)) {
        take_lock_table(record);
    } else if (const auto cell = tombstone_cell_in(record)) {
        if (is_clients_key(record) && copies_.is_first(record.key, cell->newest()))
            deletions_.push_back({shard_of(record.slot), std::string(record.key), stamp_ms(cell->newest())});
    } else if (record.kind == format::RecordKind::tombstone) {
        // A node erases the record of a leaderless key only to purge its tombstone, or after a handoff.
        if (is_clients_key(record) && is_linearizable_cell(*ring(), record.key))
            deletions_.push_back({shard_of(record.slot), std::string(record.key), std::nullopt});
    }
}

/// `made_ms`: the time at which the coordinator or leader made the deletion.
void ClusterDeletions::pass_on(const Deletion& deletion, int64_t made_ms) {
    const auto locked = locked_since_.find(deletion.shard);
    Lsn lsn = locked != locked_since_.end() ? locked->second : frame_;
    if (lacks_a_log_of(deletion.shard)) lsn = std::min(lsn, lsn_at_end_of(made_ms - 1) + 1);
    const DatabaseKey shown = ring()->state().databases.key_of(deletion.name);
    found_.add(lsn, shown.db, shown.key);
}

void ClusterDeletions::end_frame() {
    for (const Deletion& deletion : deletions_) {
        if (deletion.stamp_ms) {
            pass_on(deletion, *deletion.stamp_ms);
            continue;
        }
        const auto of_group = std::ranges::find_if(new_entries_, [&](const NewEntries& each) {
            return each.entries.group == deletion.shard || each.entries.group == kGroupOfAllShards;
        });
        if (of_group != new_entries_.end() && copies_.is_first(deletion.name, of_group->entries))
            pass_on(deletion, of_group->time_ms);
    }
    deletions_.clear();
    new_entries_.clear();
    locked_since_.clear();
}

}  // namespace torc
