#include "keyspace/cluster_state/deadline_extensions.h"

#include <algorithm>

namespace torc {

void DeadlineExtensions::extend(NodeId peer, int64_t until_ms) {
    const std::lock_guard guard(mutex_);
    extended_until_ms_[peer] = until_ms;
}

void DeadlineExtensions::note_long_transfer(int64_t now_ms) {
    const std::lock_guard guard(mutex_);
    long_transfer_ms_ = now_ms;
}

bool DeadlineExtensions::had_long_transfer(int64_t since_ms) const {
    const std::lock_guard guard(mutex_);
    return long_transfer_ms_ >= since_ms;
}

bool DeadlineExtensions::is_extended(NodeId peer, int64_t deadline_ms, int64_t now_ms) const {
    const std::lock_guard guard(mutex_);
    const auto until = extended_until_ms_.find(peer);
    return until != extended_until_ms_.end() && now_ms < until->second &&
           now_ms - kLongestMs < std::max(deadline_ms, long_transfer_ms_);
}

void DeadlineExtensions::note_promise(NodeId peer, const Promise& promise) {
    const std::lock_guard guard(mutex_);
    promises_[peer] = promise;
}

int64_t DeadlineExtensions::latest_start_ms(NodeId peer, int64_t deadline_ms) const {
    const std::lock_guard guard(mutex_);
    const auto found = promises_.find(peer);
    if (found == promises_.end()) return deadline_ms;
    const Promise& promise = found->second;
    if (deadline_ms < promise.since_ms || deadline_ms >= promise.until_ms) return deadline_ms;
    if (promise.has_long_transfer) return promise.until_ms;
    return std::min(promise.until_ms - kLongestMs, deadline_ms) + kLongestMs;
}

}  // namespace torc
