#include "node/local/pubsub/merge_filter.h"

#include <utility>

#include "keyspace/cluster_state/changed_keys.h"

namespace torc {
namespace {

/// Writes are kept for one or two generations. Forgetting one early can only add an invalidation.
constexpr int64_t kHistoryGenerationNs = 2'000'000'000;
/// Bounds a generation, and the waiting merges.
constexpr size_t kMaxMergeFilterBytes = size_t{8} << 20;
constexpr size_t kHistoryOverheadBytes = 160;
/// A link that is stalled for this long has been closed, so no late report follows.
constexpr int64_t kExemptionPauseNs = 10'000'000'000;
/// A former coordinator reports merges for one margin. Another margin lets the change reach all nodes.
constexpr int64_t kAfterTopologyChangeNs = 2 * ChangedKeys::kMarginMs * 1'000'000;

}  // namespace

bool MergeFilter::note_topology(uint64_t version, int64_t now_ns) {
    const std::lock_guard guard(mutex_);
    if (version > topology_version_) {
        topology_version_ = version;
        topology_since_ns_ = now_ns;
    }
    return follows_topology_change(now_ns);
}

bool MergeFilter::follows_topology_change(int64_t time_ns) const {
    return time_ns < topology_since_ns_ + kAfterTopologyChangeNs;
}

void MergeFilter::note_peer_time(NodeId peer, int64_t sent_ns, int64_t now_ns) {
    const std::lock_guard guard(mutex_);
    peer_clocks_[peer].note_message(sent_ns, now_ns);
}

void MergeFilter::forget_peer_time(NodeId peer) {
    const std::lock_guard guard(mutex_);
    peer_clocks_.erase(peer);
}

MergeFilter::History* MergeFilter::find(std::string_view key) {
    for (Histories* histories : {&recent_, &older_})
        if (const auto found = histories->find(key); found != histories->end()) return &found->second;
    return nullptr;
}

MergeFilter::History& MergeFilter::find_or_add(std::string_view key) {
    if (const auto found = recent_.find(key); found != recent_.end()) return found->second;
    if (recent_bytes_ >= kMaxMergeFilterBytes) start_generation();
    recent_bytes_ += key.size() + kHistoryOverheadBytes;
    const History* const earlier = find(key);
    return recent_.emplace(key, earlier != nullptr ? *earlier : History{}).first->second;
}

void MergeFilter::expect(std::string_view key) {
    const std::lock_guard guard(mutex_);
    History& history = find_or_add(key);
    history.was_expected = history.is_awaited = true;
}

void MergeFilter::note_write(std::string_view key, const Write& write) {
    const std::lock_guard guard(mutex_);
    History* const history = follows_topology_change(write.arrived_ns) ? &find_or_add(key) : find(key);
    if (history == nullptr) return;
    history->last = write;
    history->has_late_reader = false;
    if (write.no_loop_client == 0 || !history->was_expected) return;
    history->is_awaited = false;
    history->own = write.arrived_ns < suspended_until_ns_ ? Write{} : write;
}

void MergeFilter::note_late_reader(std::string_view key) {
    const std::lock_guard guard(mutex_);
    if (History* const history = find(key)) history->has_late_reader = true;
}

void MergeFilter::suspend(int64_t now_ns) {
    const std::lock_guard guard(mutex_);
    suspended_until_ns_ = now_ns + kExemptionPauseNs;
}

void MergeFilter::note_unanswered(uint64_t total, int64_t now_ns) {
    const std::lock_guard guard(mutex_);
    if (total <= unanswered_) return;
    unanswered_ = total;
    suspended_until_ns_ = now_ns + kExemptionPauseNs;
}

bool MergeFilter::was_read_before(const Merge& merge, const Write& write) {
    const int64_t read_ns =
        merge.is_local ? merge.read_ns : peer_clocks_[merge.replica].latest_local_ns(merge.read_ns);
    return write.reporter != 0 && read_ns < write.arrived_ns;
}

bool MergeFilter::is_exempt(const Merge& merge, const Write& own) {
    // The client's later commands for other nodes wait for the write's reply, which follows its report.
    if (own.reporter != merge.replica) return was_read_before(merge, own);
    // A relay runs them once it has passed the report on. On the node that runs the write, a script or
    // transaction may read the key again before the report, so the old value must be gone by then.
    return (own.is_relayed ? merge.read_ns : merge.merged_ns) < own.reported_ns;
}

MergeFilter::Verdict MergeFilter::decide(Merge& merge) {
    const History* const found = find(merge.key);
    const History history = found != nullptr ? *found : History{};
    const Write& last = history.last;
    if (is_exempt(merge, history.own)) merge.exempt_client = history.own.no_loop_client;
    const bool covers_all =
        !history.has_late_reader && (last.no_loop_client == 0 || last.no_loop_client == merge.exempt_client);
    if (covers_all && was_read_before(merge, last)) return Verdict::drop;
    if (history.is_awaited && merge.exempt_client == 0) return Verdict::wait;
    // If the merged write has been reported already, a client may hold the old value, and must not wait.
    const bool seems_reported =
        last.reporter != 0 && last.reporter != merge.replica && last.arrived_ns >= topology_since_ns_;
    return !seems_reported && follows_topology_change(merge.arrived_ns) ? Verdict::wait : Verdict::send;
}

void MergeFilter::add(Merge merge) {
    const std::lock_guard guard(mutex_);
    const Verdict verdict = decide(merge);
    if (verdict == Verdict::drop) return;
    if (verdict == Verdict::send || waiting_bytes_ >= kMaxMergeFilterBytes)
        return ready_.push_back(std::move(merge));
    waiting_bytes_ += merge.key.size() + kHistoryOverheadBytes;
    waiting_.push_back(std::move(merge));
}

std::vector<MergeFilter::Merge> MergeFilter::take_ready(int64_t now_ns) {
    const std::lock_guard guard(mutex_);
    for (; !waiting_.empty(); waiting_.pop_front()) {
        Merge& first = waiting_.front();
        const Verdict verdict = decide(first);
        if (verdict == Verdict::wait && now_ns < first.arrived_ns + kMaxWaitNs) break;
        waiting_bytes_ -= first.key.size() + kHistoryOverheadBytes;
        if (verdict != Verdict::drop) ready_.push_back(std::move(first));
    }
    return std::exchange(ready_, {});
}

void MergeFilter::start_generation() {
    older_ = std::exchange(recent_, {});
    recent_bytes_ = 0;
}

void MergeFilter::forget_old(int64_t now_ns) {
    const std::lock_guard guard(mutex_);
    if (now_ns - recent_since_ns_ < kHistoryGenerationNs) return;
    recent_since_ns_ = now_ns;
    start_generation();
}

}  // namespace torc
