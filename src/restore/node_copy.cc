#include "restore/node_copy.h"

#include "engine/format/segment_file.h"
#include "engine/format/segment_scanner.h"
#include "engine/log/segment_set_writer.h"
#include "keyspace/entries/position_records.h"

namespace torc {

Result<std::unique_ptr<NodeCopy>> NodeCopy::open(const std::string& directory, NodeId id) {
    Store::Options options;
    options.directory = directory;
    options.all_types = false;  // nothing is written
    auto store = Store::open(posix_disk(), system_clock(), options);
    if (!store) return fail(store.error());
    const auto report = (*store)->load();
    if (!report) return fail(report.error());

    std::unique_ptr<NodeCopy> copy(new NodeCopy(std::move(*store), id));
    if (report->unreadable_ranges != 0)
        copy->loss_ =
            report->messages.empty() ? directory + ": records are unreadable" : report->messages.back();
    for (unsigned db = 0; db < copy->logical_.size(); ++db)
        copy->logical_[copy->store_->physical_db(db)] = db;
    // Settling loads the tables' filters, which spare find() most reads for keys that a node doesn't have.
    for (ShardId shard = 0; copy->store_->has_tables() && shard < kShards; ++shard)
        if (auto settled = copy->store_->settle_shard(shard); !settled) copy->loss_ = settled.error().message;
    if (id != 0) copy->read_positions();
    return copy;
}

void NodeCopy::read_positions() {
    const LoadedPositions loaded = load_positions(*store_, id_);
    for (const StoredPosition& record : loaded.records) {
        GroupCopy& group = groups_[record.group];
        if (record.generation < group.generation) continue;
        if (record.generation > group.generation) group = {record.generation, false, {}};
        group.is_broken |= record.position.number == StoredPosition::kBroken;
        group.position = std::max(group.position, record.position);
    }
    for (const GroupId group : loaded.unreadable) groups_[group].is_broken = true;
}

std::optional<Position> NodeCopy::position(GroupId group, uint64_t since_epoch) const {
    const GroupCopy& copy = groups_[group];
    if (copy.is_broken) return std::nullopt;
    return copy.position.term.epoch < since_epoch ? Position{} : copy.position;
}

Result<void> NodeCopy::walk(const Visit& visit, const std::function<void(double)>& progress) {
    const std::vector<SegmentInfo> segments = store_->segments().list();
    const unsigned tables = store_->has_tables() ? kShards : 0;
    const double log_share = tables == 0 ? 1 : 0.2;  // the log holds about a fifth of the tables' keys
    double done = 0;
    for (const SegmentInfo& segment : segments) {
        progress(log_share * done++ / static_cast<double>(segments.size()));
        if (segment.live_bytes == 0) continue;
        if (auto walked = walk_segment(segment, visit); !walked) return walked;
    }
    for (unsigned shard = 0; shard < tables; ++shard) {
        progress(log_share + (1 - log_share) * shard / tables);
        if (auto walked = walk_table(static_cast<ShardId>(shard), visit); !walked) return walked;
    }
    return {};
}

Result<void> NodeCopy::walk_segment(const SegmentInfo& segment, const Visit& visit) {
    auto& segments = SegmentSetWriter::of(store_->segments());
    const auto file = segments.segment(segment.id);
    if (!file) return fail(ErrorKind::corrupt, file.error().message);
    const uint64_t seed = store_->hash_seed();
    SegmentScanner scanner(**file, segments.directory_id(), kSegmentHeaderBytes, segment.bytes, false);
    for (;;) {
        const auto step = scanner.next();
        if (!step) return fail(step.error());
        if (step->kind == SegmentScanner::Kind::end) return {};
        if (step->kind == SegmentScanner::Kind::gap) {
            loss_ = segment_file_name(segment.id) + ": records are unreadable";
            continue;
        }
        const RecordView& record = step->record;
        if (record.kind != format::RecordKind::put || holds_pages(record.db) || record.slot >= kSlots)
            continue;
        const LogAddress address = LogAddress::of(segment.place, step->offset);
        if (!store_->refers_to(record.db, record.slot, hash64(record.key, seed), address)) continue;
        if (auto visited = visit(record); !visited) return visited;
    }
}

Result<void> NodeCopy::walk_table(ShardId shard, const Visit& visit) {
    Result<void> visited;
    for (unsigned db = 0; db < logical_.size() && visited; ++db) {
        const TableSlice slice = store_->table_slice(static_cast<SpaceId>(db), shard);
        const auto read = slice.read(0, kSlots, [&](const RecordView& record, LogAddress) {
            if (visited) visited = visit(record);
        });
        if (!read) loss_ = read.error().message;
    }
    return visited;
}

KeyCopy NodeCopy::copy_of(const RecordView& record) {
    return {this,
            static_cast<DbId>(record.db),
            record.slot,
            record.type,
            std::string(record.value),
            record.expire_at_ms,
            record.value_damaged};
}

std::optional<KeyCopy> NodeCopy::find(DbId db, SlotId slot, std::string_view name) {
    const KeyRef key{name, hash64(name, store_->hash_seed()), slot};
    // Only pages are ever in memory here.
    for (std::vector<LogAddress> of_others;;) {
        const Lookup found = store_->lookup_except(db, key, of_others);
        if (found.state != Lookup::State::cold) return std::nullopt;
        const auto stored = store_->read(db, key, found.address);
        if (!stored) return KeyCopy{this, db, slot, {}, {}, kNoExpiry, true};
        if (stored->key == name)
            return KeyCopy{this,
                           db,
                           slot,
                           stored->type,
                           std::string(stored->value),
                           stored->expire_at_ms,
                           stored->value_damaged};
        of_others.push_back(found.address);
    }
}

}  // namespace torc
