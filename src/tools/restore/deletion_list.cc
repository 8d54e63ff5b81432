#include "tools/restore/deletion_list.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "keyspace/cells/flush_mark.h"
#include "tools/restore/chain_reader.h"
#include "tools/restore/cluster_deletions.h"
#include "tools/restore/deletion_bursts.h"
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
    DeletionFinder(const Catalog& catalog, const DeletionQuery& query)
        : catalog_(catalog), query_(query), cluster_(catalog, bursts_) {}

    /// Moves the reader past its present frame.
    Result<void> read_frame(ChainReader& reader);
    std::vector<ListedDeletion> list() const;

  private:
    void take_of_server(const ChainReader& reader);
    void take_of_cluster(const ChainReader& reader);

    const Catalog& catalog_;
    const DeletionQuery& query_;
    std::map<Lsn, std::set<unsigned>> flushes_;  // no databases: all
    bool has_changes_since_flush_ = true;
    DeletionBursts bursts_;
    ClusterDeletions cluster_;
    std::map<NodeId, Lsn> last_frames_;  // a node's chains may overlap
};

void DeletionFinder::take_of_server(const ChainReader& reader) {
    const RecordView& record = reader.record();
    if (holds_pages(record.db)) return;
    if (record.kind == format::RecordKind::flush)
        flushes_[reader.frame()].insert(reader.logical_db(record.db));
    if (record.kind == format::RecordKind::tombstone)
        bursts_.add(reader.frame(), reader.logical_db(record.db), record.key);
}

void DeletionFinder::take_of_cluster(const ChainReader& reader) {
    constexpr int64_t kMaxMarksApartMs = 1000;
    const RecordView& record = reader.record();
    const auto mark =
        record.kind == format::RecordKind::tombstone ? parse_flush_mark(record.key) : std::nullopt;
    if (!mark) {
        has_changes_since_flush_ |= record.kind != format::RecordKind::sync_mark;
        return cluster_.take(record);
    }
    // An atomic FLUSHALL has a mark for each database.
    const bool continues =
        !std::exchange(has_changes_since_flush_, false) && mark->db && !flushes_.rbegin()->second.empty() &&
        ms_of_lsn(reader.frame()) - ms_of_lsn(flushes_.rbegin()->first) <= kMaxMarksApartMs;
    std::set<unsigned>& databases = continues ? flushes_.rbegin()->second : flushes_[reader.frame()];
    if (mark->db) databases.insert(*mark->db);
}

Result<void> DeletionFinder::read_frame(ChainReader& reader) {
    const Lsn frame = reader.frame();
    const bool is_new = std::exchange(last_frames_[reader.chain().node], frame) != frame;
    cluster_.begin_frame(reader.chain(), frame);
    while (!reader.is_at_end() && reader.frame() == frame) {
        if (is_new && ms_of_lsn(frame) >= query_.since_ms)
            catalog_.is_cluster ? take_of_cluster(reader) : take_of_server(reader);
        if (auto advanced = reader.advance(); !advanced) return advanced;
    }
    cluster_.end_frame();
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
    const auto add = [&listed](const DeletionBurst& burst, std::string_view remark) {
        listed.push_back({burst.first - 1, ms_of_lsn(burst.first), burst_text(burst).append(remark)});
    };
    int64_t listed_until_ms = 0;
    for (const DeletionBurst& burst : bursts) {
        // The missing log may have the mark of a flush that began slowly.
        const DeletionBurst lead_in = bursts_.lead_in(burst, std::exchange(listed_until_ms, burst.last_ms));
        if (lead_in.keys != 0 && lacks_a_log(catalog_, ms_of_lsn(lead_in.first)))
            add(lead_in, " (this may be the start of the next entry)");
        add(burst, "");
    }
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

bool lacks_a_log(const Catalog& catalog, int64_t time_ms) {
    const auto moment = moment_at(catalog, time_ms);
    return moment && !moment->missing.empty();
}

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
