#include "tools/restore/deletion_list.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>

#include "cluster/ring/cell_levels.h"
#include "engine/format/database_map.h"
#include "engine/format/segment_file.h"
#include "engine/format/segment_scanner.h"
#include "repl/cell/cell.h"
#include "tools/backup/moments.h"
#include "tools/restore/deletion_bursts.h"
#include "tools/restore/moment.h"

namespace torc {
namespace {

constexpr unsigned kMappedDatabases = 256;

std::string burst_text(const DeletionBurst& burst) {
    return fmt::format("{} key{} deleted in {:.1f} s, such as {:?} in database {}{}", burst.keys,
                       burst.keys == 1 ? "" : "s",
                       static_cast<double>(burst.last_ms - ms_of_lsn(burst.first)) / 1000, burst.example,
                       burst.example_db, burst.is_lead_in ? ", perhaps as the start of the next entry" : "");
}

class DeletionFinder {
  public:
    DeletionFinder(const Catalog& catalog, const DeletionQuery& query) : catalog_(catalog), query_(query) {}

    Result<void> read(const std::string& directory, const CatalogChain& chain,
                      const std::function<void(double)>& progress);
    std::vector<ListedDeletion> list() const;

  private:
    Result<void> read_segment(const MomentSegment& segment, const Manifest& base);
    void take_of_server(const RecordView& record, Lsn frame);
    void take_of_cluster(const RecordView& record, Lsn frame);
    const RingTable* ring_at(int64_t ms);
    bool has_log_at(NodeId node, int64_t ms) const;
    unsigned logical_db(SpaceId physical) const;

    const Catalog& catalog_;
    const DeletionQuery& query_;
    std::set<std::pair<NodeId, Lsn>> read_;  // segments by their lowest LSN, since chains may overlap
    std::map<Lsn, std::set<unsigned>> flushes_;
    DeletionBursts bursts_;
    int64_t begin_ms_ = INT64_MAX, end_ms_ = 0;

    const CatalogChain* chain_ = nullptr;  // that is being read
    std::vector<DbId> databases_;          // logical to physical
    const char* ring_bytes_ = nullptr;     // the note that ring_ was made from
    std::optional<RingTable> ring_;
};

unsigned DeletionFinder::logical_db(SpaceId physical) const {
    return static_cast<unsigned>(std::ranges::find(databases_, physical) - databases_.begin());
}

void DeletionFinder::take_of_server(const RecordView& record, Lsn frame) {
    if (record.kind == format::RecordKind::flush) flushes_[frame].insert(logical_db(record.db));
    if (record.kind == format::RecordKind::tombstone) bursts_.add(frame, logical_db(record.db), record.key);
}

const RingTable* DeletionFinder::ring_at(int64_t ms) {
    const std::string_view bytes = note_at(chain_->chain.rings, ms);
    if (std::exchange(ring_bytes_, bytes.data()) != bytes.data()) {
        ring_.reset();
        if (auto state = decode_ring(bytes)) ring_.emplace(std::move(*state));
    }
    return ring_ ? &*ring_ : nullptr;
}

bool DeletionFinder::has_log_at(NodeId node, int64_t ms) const {
    return std::ranges::any_of(catalog_.chains, [&](const CatalogChain& each) {
        return each.node == node && each.chain.covers(ms);
    });
}

void DeletionFinder::take_of_cluster(const RecordView& record, Lsn frame) {
    const int64_t ms = ms_of_lsn(frame);
    const bool is_erased = record.kind == format::RecordKind::tombstone;
    if (!is_erased) {
        const bool is_cell = record.kind == format::RecordKind::put && record.type == ValueType::cell;
        const auto cell = is_cell ? CellView::parse(record.value) : std::nullopt;
        if (!cell || cell->exists() || stamp_ms(cell->newest()) + kMaxCopyDelayMs < ms) return;
    }
    if (is_lock_table(record.key)) return;
    const RingTable* const ring = ring_at(ms);
    const ShardId shard = shard_of(record.slot);
    if (ring == nullptr || shard >= kShards || !ring->owns(chain_->node, shard)) return;
    // A node erases the record of a leaderless key only to purge its tombstone, or after a handoff.
    if (is_erased && !is_linearizable_cell(*ring, record.key)) return;
    if (ring->state().colocation.rules.is_misplaced(record.key)) return;  // the key has only moved
    const auto owners = ring->owners(shard);
    const auto counted = std::ranges::find_if(
        owners, [&](NodeId owner) { return owner == chain_->node || has_log_at(owner, ms); });
    const DatabaseKey name = ring->state().databases.key_of(record.key);
    bursts_.add(frame, name.db, name.key, *counted == chain_->node);
}

Result<void> DeletionFinder::read_segment(const MomentSegment& segment, const Manifest& base) {
    const bool is_new = read_.emplace(chain_->node, segment.segment.lowest_lsn).second;
    const auto file = posix_disk().open(segment.file.path, false);
    if (!file) return fail(file.error());
    SegmentScanner scanner(**file, base.directory_id, kSegmentHeaderBytes, segment.segment.bytes, true);
    Lsn frame = 0;  // the first LSN of the record's frame
    for (;;) {
        const auto step = scanner.next();
        if (!step) return fail(step.error());
        if (step->kind == SegmentScanner::Kind::end) return {};
        const RecordView& record = step->record;
        if (step->kind == SegmentScanner::Kind::gap || record.value_damaged) continue;
        if (record.kind == format::RecordKind::batch)
            frame = record.lsn - record.batch_count + 1;
        else if ((record.flags & format::kInBatch) == 0)
            frame = record.lsn;
        if (record.kind == format::RecordKind::swap && record.lsn > base.databases_lsn)
            std::swap(databases_[static_cast<DbId>(record.value[0])],
                      databases_[static_cast<DbId>(record.value[1])]);
        if (!is_new || holds_pages(record.db) || ms_of_lsn(frame) < query_.since_ms) continue;
        if (catalog_.is_cluster)
            take_of_cluster(record, frame);
        else
            take_of_server(record, frame);
    }
}

Result<void> DeletionFinder::read(const std::string& directory, const CatalogChain& chain,
                                  const std::function<void(double)>& progress) {
    chain_ = &chain;
    const ChainBase& base = chain.chain.bases.front();
    databases_ = base.manifest.databases;
    widen_database_map(databases_, kMappedDatabases);
    begin_ms_ = std::min(begin_ms_, std::max(base.time_ms, query_.since_ms));
    end_ms_ = std::max(end_ms_, chain.chain.until_ms);
    // A single server's log is read from its start, since a SWAPDB there renumbers the later flushes.
    const auto log = log_within(posix_disk(), directory, chain,
                                {catalog_.is_cluster ? query_.since_ms : 0, ms_of_lsn(kEndOfLog)});
    if (!log) return fail(log.error());
    double done = 0;
    for (const MomentSegment& segment : *log) {
        progress(done++ / static_cast<double>(log->size()));
        if (auto read = read_segment(segment, base.manifest); !read) return read;
    }
    return {};
}

std::vector<ListedDeletion> DeletionFinder::list() const {
    const std::vector<DeletionBurst> bursts = bursts_.find(query_.min_keys, begin_ms_, end_ms_);
    std::vector<ListedDeletion> listed;
    listed.reserve(flushes_.size() + bursts.size());
    for (const auto& [frame, databases] : flushes_)
        listed.push_back({frame - 1, ms_of_lsn(frame),
                          fmt::format("flush of database{} {}", databases.size() == 1 ? "" : "s",
                                      fmt::join(databases, ", "))});
    for (const DeletionBurst& burst : bursts)
        listed.push_back({burst.first - 1, ms_of_lsn(burst.first), burst_text(burst)});
    std::ranges::sort(listed, {}, &ListedDeletion::before);
    return listed;
}

}  // namespace

Result<std::vector<ListedDeletion>> list_deletions(const std::string& directory, const Catalog& catalog,
                                                   const DeletionQuery& query,
                                                   const std::function<void(double)>& progress) {
    DeletionFinder finder(catalog, query);
    double done = 0;
    for (const CatalogChain& chain : catalog.chains) {
        const auto show = [&](double part) {
            progress((done + part) / static_cast<double>(catalog.chains.size()));
        };
        if (auto read = finder.read(directory, chain, show); !read) return fail(read.error());
        ++done;
    }
    return finder.list();
}

}  // namespace torc
