#include "keyspace/cluster_state/tracking_peers.h"

#include <algorithm>
#include <utility>

namespace torc {
namespace {

constexpr int64_t kForgottenMs = 10'000;

}  // namespace

void TrackingPeers::update_wanted() {
    changed_.want(has_clients_ || !askers_.empty());
}

uint64_t TrackingPeers::asked(NodeId peer, bool wants, int64_t now_ms) {
    const std::lock_guard guard(mutex_);
    Asker& asker = askers_[peer];
    // The number must differ from those of this node's earlier runs.
    if (asker.since == 0) asker.since = last_ = std::max(last_ + 1, static_cast<uint64_t>(now_ms));
    asker.asked_ms = now_ms;
    const uint64_t since = asker.since;
    if (!wants) askers_.erase(peer);
    update_wanted();
    return since;
}

void TrackingPeers::missed(NodeId peer) {
    const std::lock_guard guard(mutex_);
    if (const auto asker = askers_.find(peer); asker != askers_.end()) asker->second.since = ++last_;
}

std::vector<NodeId> TrackingPeers::to_tell() const {
    const std::lock_guard guard(mutex_);
    std::vector<NodeId> all;
    all.reserve(askers_.size());
    for (const auto& [peer, asker] : askers_) all.push_back(peer);
    return all;
}

void TrackingPeers::has_clients(bool any) {
    const std::lock_guard guard(mutex_);
    if (std::exchange(has_clients_, any) == any) return;
    series_.clear();
    first_answers_by_ms_.reset();
    update_wanted();
}

void TrackingPeers::forget_silent(int64_t now_ms) {
    const std::lock_guard guard(mutex_);
    std::erase_if(askers_, [&](const auto& asker) { return asker.second.asked_ms + kForgottenMs < now_ms; });
    update_wanted();
}

void TrackingPeers::expect_first_answers_by(int64_t deadline_ms) {
    const std::lock_guard guard(mutex_);
    if (!first_answers_by_ms_) first_answers_by_ms_ = deadline_ms;
}

bool TrackingPeers::goes_on(NodeId peer, uint64_t since, int64_t now_ms, bool was_awaited) {
    const std::lock_guard guard(mutex_);
    const bool is_first = !series_.contains(peer);
    const Series last = std::exchange(series_[peer], {since, now_ms});
    return is_first ? was_awaited && now_ms < first_answers_by_ms_.value_or(INT64_MAX) : last.since == since;
}

bool TrackingPeers::lose(NodeId peer) {
    const std::lock_guard guard(mutex_);
    return has_clients_ && std::exchange(series_[peer].since, 0) != 0;
}

bool TrackingPeers::lose_silent(int64_t before_ms) {
    const std::lock_guard guard(mutex_);
    bool any = false;
    for (auto& [peer, series] : series_)
        if (series.answered_ms < before_ms) any |= std::exchange(series.since, 0) != 0;
    return any;
}

}  // namespace torc
