#include "node/local/pubsub/own_writes.h"

#include <utility>

namespace torc {
namespace {

/// Writes are kept for one or two generations. Forgetting one early can only add an invalidation.
constexpr int64_t kOwnWritesGenerationNs = 2'000'000'000;
/// Bounds a generation, and the waiting merges.
constexpr size_t kMaxOwnWritesBytes = size_t{4} << 20;
constexpr size_t kOwnWriteOverheadBytes = 96;
/// A link that is stalled for this long has been closed, so no late report follows.
constexpr int64_t kOwnWritesSuspensionNs = 10'000'000'000;

}  // namespace

OwnWrites::Write* OwnWrites::find(std::string_view key) {
    for (Writes* writes : {&recent_, &older_})
        if (const auto found = writes->find(key); found != writes->end()) return &found->second;
    return nullptr;
}

void OwnWrites::expect(std::string_view key) {
    const std::lock_guard guard(mutex_);
    auto found = recent_.find(key);
    if (found == recent_.end()) {
        if (recent_bytes_ >= kMaxOwnWritesBytes) start_generation();
        const Write* const earlier = find(key);
        found = recent_.emplace(key, earlier != nullptr ? *earlier : Write{}).first;
        recent_bytes_ += key.size() + kOwnWriteOverheadBytes;
    }
    found->second.is_awaited = true;
}

void OwnWrites::confirm(std::string_view key, uint64_t client, NodeId node, int64_t now_ns) {
    const std::lock_guard guard(mutex_);
    if (Write* const write = find(key))
        *write = now_ns < suspended_until_ns_ ? Write{} : Write{false, client, node, now_ns};
}

void OwnWrites::suspend(int64_t now_ns) {
    const std::lock_guard guard(mutex_);
    suspended_until_ns_ = now_ns + kOwnWritesSuspensionNs;
}

void OwnWrites::note_unanswered(uint64_t total, int64_t now_ns) {
    const std::lock_guard guard(mutex_);
    if (total <= unanswered_) return;
    unanswered_ = total;
    suspended_until_ns_ = now_ns + kOwnWritesSuspensionNs;
}

bool OwnWrites::decide(Merge& merge) {
    const Write* const write = find(merge.key);
    if (write == nullptr) return true;
    if (write->node != merge.replica && merge.read_ns < write->reported_ns)
        merge.exempt_client = write->client;
    return merge.exempt_client != 0 || !write->is_awaited;
}

void OwnWrites::add(Merge merge) {
    const std::lock_guard guard(mutex_);
    if (decide(merge) || waiting_bytes_ >= kMaxOwnWritesBytes) return ready_.push_back(std::move(merge));
    waiting_bytes_ += merge.key.size() + kOwnWriteOverheadBytes;
    waiting_.push_back(std::move(merge));
}

std::vector<OwnWrites::Merge> OwnWrites::take_ready(int64_t now_ns) {
    const std::lock_guard guard(mutex_);
    for (; !waiting_.empty(); waiting_.pop_front()) {
        Merge& first = waiting_.front();
        if (!decide(first) && now_ns < first.arrived_ns + kMaxWaitNs) break;
        waiting_bytes_ -= first.key.size() + kOwnWriteOverheadBytes;
        ready_.push_back(std::move(first));
    }
    return std::exchange(ready_, {});
}

void OwnWrites::start_generation() {
    older_ = std::exchange(recent_, {});
    recent_bytes_ = 0;
}

void OwnWrites::forget_old(int64_t now_ns) {
    const std::lock_guard guard(mutex_);
    if (now_ns - recent_since_ns_ < kOwnWritesGenerationNs) return;
    recent_since_ns_ = now_ns;
    start_generation();
}

}  // namespace torc
