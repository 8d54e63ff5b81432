#include "keyspace/cluster_state/read_leases.h"

#include <algorithm>

#include "base/mutant.h"
#include "bus/bus_message.h"

namespace torc {

void ReadLeases::begin_request(int64_t now_ms) {
    const std::lock_guard guard(mutex_);
    requested_ms_ = std::max(requested_ms_, now_ms);
    latest_request_.store(static_cast<uint32_t>(requested_ms_));
}

void ReadLeases::add(NodeId grantor, uint64_t epoch, const LeaseGrant& grant, int64_t now_ms) {
    const std::lock_guard guard(mutex_);
    if (!mutant("lease-despite-missed-write")) unverify_locked(grant.missed);
    if (epoch < epoch_ || grant.requested_ms <= given_up_ms_ || grant.requested_ms > requested_ms_) return;
    if (epoch > epoch_) {
        epoch_ = epoch;
        granted_.clear();
        unverify_locked(~ShardSet());
    }
    std::vector<OfThread>& by_thread = granted_[grantor];
    if (by_thread.size() != grant.threads) by_thread.assign(grant.threads, {});
    OfThread& lease = by_thread[grant.thread];
    if (now_ms >= lease.requested_ms + kValidMs) lease.resumed_ms = now_ms;
    lease.requested_ms = std::max(lease.requested_ms, grant.requested_ms);
    version_.fetch_add(1, std::memory_order_release);
}

void ReadLeases::give_up() {
    const std::lock_guard guard(mutex_);
    given_up_ms_ = requested_ms_;
    granted_.clear();
    version_.fetch_add(1, std::memory_order_release);
}

void ReadLeases::copy_to(Held& held) const {
    const std::lock_guard guard(mutex_);
    held.version = version_.load(std::memory_order_relaxed);
    held.epoch = epoch_;
    held.leases.clear();
    for (const auto& [grantor, by_thread] : granted_) {
        const int64_t since_ms = std::ranges::min(by_thread, {}, &OfThread::requested_ms).requested_ms;
        const int64_t resumed_ms = std::ranges::max(by_thread, {}, &OfThread::resumed_ms).resumed_ms;
        if (since_ms != kNever) held.leases.push_back({grantor, since_ms, resumed_ms});
    }
}

std::optional<uint64_t> ReadLeases::begin_verifying(uint64_t epoch) const {
    const std::lock_guard guard(mutex_);
    return epoch == epoch_ ? std::optional(misses_) : std::nullopt;
}

void ReadLeases::end_verifying(ShardId shard, uint64_t ticket) {
    const std::lock_guard guard(mutex_);
    if (last_miss_[shard] <= ticket) verified_[shard].store(true, std::memory_order_release);
}

void ReadLeases::unverify(const ShardSet& shards) {
    const std::lock_guard guard(mutex_);
    unverify_locked(shards);
}

void ReadLeases::unverify_locked(const ShardSet& shards) {
    ++misses_;
    for_each_shard(shards, [this](ShardId shard) {
        last_miss_[shard] = misses_;
        verified_[shard].store(false, std::memory_order_release);
    });
}

}  // namespace torc
