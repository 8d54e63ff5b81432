#include "tools/restore/deletion_list.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>

#include "cluster/ring/cell_levels.h"
#include "keyspace/cells/flush_mark.h"
#include "keyspace/entries/position_records.h"
#include "repl/cell/cell.h"
#include "tools/restore/chain_reader.h"
#include "tools/restore/deletion_bursts.h"
#include "tools/restore/first_copies.h"
#include "tools/restore/moment.h"

namespace torc {
namespace {

std::string burst_text(const DeletionBurst& burst) {
    return fmt::format(
        "{} key{} deleted in {:.1f} s, such as {:?} in database {}", burst.keys, burst.keys == 1 ? "" : "s",
        static_cast<double>(burst.last_ms - ms_of_lsn(burst.first)) / 1000, burst.example, burst.example_db);
}

std::string flush_text(const std::set<unsigned>& databases) {
    if (databases.empty()) return "flush of all databases";
    return fmt::format("flush of database{} {}", databases.size() == 1 ? "" : "s",
                       fmt::join(databases, ", "));
}

/// Takes the frames of all logs, in the order of their LSNs.
class DeletionFinder {
  public:
    DeletionFinder(const Catalog& catalog, const DeletionQuery& query) : catalog_(catalog), query_(query) {}

    /// Moves the reader past its present frame.
    Result<void> read_frame(ChainReader& reader);
    std::vector<ListedDeletion> list() const;

  private:
    struct Erased {
        ShardId shard = 0;
        std::string name;
    };

    void take_of_server(const ChainReader& reader);
    void take_of_cluster(const RecordView& record);
    void take_position(const RecordView& record);
    void end_frame();
    bool is_clients_key(const RecordView& record);
    void count(std::string_view name);
    const RingTable* ring();

    const Catalog& catalog_;
    const DeletionQuery& query_;
    std::map<Lsn, std::set<unsigned>> flushes_;  // no databases: all
    DeletionBursts bursts_;
    FirstCopies copies_;
    std::map<NodeId, Lsn> last_frames_;  // a node's chains may overlap

    // The frame that is being read. Its positions come after the linearizable keys that it erases.
    const CatalogChain* chain_ = nullptr;
    Lsn frame_ = 0;
    std::vector<Erased> erased_;
    std::vector<FirstCopies::Entries> new_entries_;

    struct ChainRing {
        const char* note = nullptr;  // that the table was made from
        std::optional<RingTable> table;
    };
    std::map<const CatalogChain*, ChainRing> rings_;
};

void DeletionFinder::take_of_server(const ChainReader& reader) {
    const RecordView& record = reader.record();
    if (holds_pages(record.db)) return;
    if (record.kind == format::RecordKind::flush) flushes_[frame_].insert(reader.logical_db(record.db));
    if (record.kind == format::RecordKind::tombstone)
        bursts_.add(frame_, reader.logical_db(record.db), record.key);
}

/// The node's ring at the time of the frame, or null.
const RingTable* DeletionFinder::ring() {
    ChainRing& ring = rings_[chain_];
    const std::string_view note = note_at(chain_->chain.rings, ms_of_lsn(frame_));
    if (std::exchange(ring.note, note.data()) != note.data()) {
        ring.table.reset();
        if (auto state = decode_ring(note)) ring.table.emplace(std::move(*state));
    }
    return ring.table ? &*ring.table : nullptr;
}

/// False also for a copy that the node only keeps for others, and for a key that moves to another slot.
bool DeletionFinder::is_clients_key(const RecordView& record) {
    const RingTable* const table = ring();
    const ShardId shard = shard_of(record.slot);
    return table != nullptr && shard < kShards && table->owns(chain_->node, shard) &&
           !is_lock_table(record.key) && !table->state().colocation.rules.is_misplaced(record.key);
}

void DeletionFinder::count(std::string_view name) {
    const DatabaseKey shown = ring()->state().databases.key_of(name);
    bursts_.add(frame_, shown.db, shown.key);
}

void DeletionFinder::take_position(const RecordView& record) {
    const auto stored = parse_position_record(record.key, record.value, chain_->node);
    if (!stored || stored->position.number == StoredPosition::kBroken) return;
    if (const auto entries = copies_.reach(chain_->node, stored->group, stored->position))
        new_entries_.push_back(*entries);
}

void DeletionFinder::take_of_cluster(const RecordView& record) {
    if (holds_pages(record.db)) {
        if (record.kind == format::RecordKind::put) take_position(record);
    } else if (record.kind == format::RecordKind::put && record.type == ValueType::cell) {
        const auto cell = CellView::parse(record.value);
        if (cell && !cell->exists() && is_clients_key(record) && copies_.is_first(record.key, cell->newest()))
            count(record.key);
    } else if (record.kind == format::RecordKind::tombstone) {
        if (const auto mark = parse_flush_mark(record.key))
            flushes_[frame_] = mark->db ? std::set<unsigned>{*mark->db} : std::set<unsigned>{};
        // A node erases the record of a leaderless key only to purge its tombstone, or after a handoff.
        else if (is_clients_key(record) && is_linearizable_cell(*ring(), record.key))
            erased_.push_back({shard_of(record.slot), std::string(record.key)});
    }
}

void DeletionFinder::end_frame() {
    for (const Erased& key : erased_) {
        const auto entries = std::ranges::find_if(new_entries_, [&](const FirstCopies::Entries& each) {
            return each.group == key.shard || each.group == kGroupOfAllShards;
        });
        if (entries != new_entries_.end() && copies_.is_first(key.name, *entries)) count(key.name);
    }
    erased_.clear();
    new_entries_.clear();
}

Result<void> DeletionFinder::read_frame(ChainReader& reader) {
    chain_ = &reader.chain();
    frame_ = reader.frame();
    const bool is_new = std::exchange(last_frames_[chain_->node], frame_) != frame_;
    copies_.begin_frame(ms_of_lsn(frame_));
    while (!reader.is_at_end() && reader.frame() == frame_) {
        if (is_new && ms_of_lsn(frame_) >= query_.since_ms)
            catalog_.is_cluster ? take_of_cluster(reader.record()) : take_of_server(reader);
        if (auto advanced = reader.advance(); !advanced) return advanced;
    }
    end_frame();
    return {};
}

std::vector<ListedDeletion> DeletionFinder::list() const {
    int64_t begin_ms = INT64_MAX, end_ms = 0;
    for (const CatalogChain& each : catalog_.chains) {
        begin_ms = std::min(begin_ms, std::max(each.chain.bases.front().time_ms, query_.since_ms));
        end_ms = std::max(end_ms, each.chain.until_ms);
    }
    const std::vector<DeletionBurst> bursts = bursts_.find(query_.min_keys, begin_ms, end_ms);
    std::vector<ListedDeletion> listed;
    listed.reserve(flushes_.size() + bursts.size());
    for (const auto& [frame, databases] : flushes_)
        listed.push_back({frame - 1, ms_of_lsn(frame), flush_text(databases)});
    for (const DeletionBurst& burst : bursts)
        listed.push_back({burst.first - 1, ms_of_lsn(burst.first), burst_text(burst)});
    std::ranges::sort(listed, {}, &ListedDeletion::before);
    return listed;
}

/// Returns a reader at the first record of each chain that has one.
Result<std::vector<ChainReader>> open_readers(const std::string& directory, const Catalog& catalog,
                                              const DeletionQuery& query) {
    // A single server's log is read from its start, since a SWAPDB there renumbers the later flushes.
    const TimeWindow window{catalog.is_cluster ? query.since_ms : 0, ms_of_lsn(kEndOfLog)};
    std::vector<ChainReader> readers;
    readers.reserve(catalog.chains.size());
    for (const CatalogChain& chain : catalog.chains) {
        auto log = log_within(posix_disk(), directory, chain, window);
        if (!log) return fail(log.error());
        if (auto read = readers.emplace_back(chain, std::move(*log)).advance(); !read)
            return fail(read.error());
        if (readers.back().is_at_end()) readers.pop_back();
    }
    return readers;
}

}  // namespace

Result<std::vector<ListedDeletion>> list_deletions(const std::string& directory, const Catalog& catalog,
                                                   const DeletionQuery& query,
                                                   const std::function<void(double)>& progress) {
    auto readers = open_readers(directory, catalog, query);
    if (!readers) return fail(readers.error());
    size_t segments = 0, finished = 0;
    std::vector<ChainReader*> heap;
    for (ChainReader& reader : *readers) {
        segments += reader.segments();
        heap.push_back(&reader);
    }
    std::ranges::make_heap(heap, std::greater(), &ChainReader::frame);
    DeletionFinder finder(catalog, query);
    while (!heap.empty()) {
        std::ranges::pop_heap(heap, std::greater(), &ChainReader::frame);
        ChainReader& reader = *heap.back();
        const size_t opened = reader.opened_segments();
        if (auto read = finder.read_frame(reader); !read) return fail(read.error());
        if (reader.opened_segments() != opened) {
            finished += reader.opened_segments() - opened;
            progress(static_cast<double>(finished) / static_cast<double>(segments));
        }
        if (reader.is_at_end())
            heap.pop_back();
        else
            std::ranges::push_heap(heap, std::greater(), &ChainReader::frame);
    }
    return finder.list();
}

}  // namespace torc
