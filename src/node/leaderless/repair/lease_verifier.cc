#include "node/leaderless/repair/lease_verifier.h"

#include <memory>
#include <utility>

#include "node/peers/peer_layer.h"

namespace torc {

LeaseVerifier::LeaseVerifier(PeerLayer& peers, CatchUp::Compare compare)
    : peers_(peers), compare_(std::move(compare)), next_shard_(peers.local.thread()) {}

bool LeaseVerifier::needs_verifying(ShardId shard) const {
    if (running_[shard] || peers_.cluster.leases.is_verified(shard) || !peers_.cluster.settled(shard))
        return false;
    const ShardPlan& plan = peers_.plans.plan(shard);
    return plan.all_near && plan.owners > 1;
}

void LeaseVerifier::start_more() {
    constexpr size_t kMaxRunning = 32;
    const int64_t now_ms = peers_.clock.now_ms();
    const ReadLeases& leases = peers_.cluster.leases;
    if (!leases.is_wanted(now_ms) || !peers_.transfer_rate.has_room()) return;
    const auto ticket = leases.begin_verifying(peers_.plans.ring().epoch());
    if (!ticket) return;
    const unsigned threads = peers_.local.threads();
    for (unsigned seen = 0; seen < kShards && now_ms >= retry_ms_; seen += threads) {
        const auto shard = static_cast<ShardId>(next_shard_);
        if (needs_verifying(shard)) {
            if (running_.count() >= kMaxRunning) return;
            verify(shard, *ticket, peers_.plans.plan(shard).owners > 3);
        }
        next_shard_ = shard + threads < kShards ? shard + threads : peers_.local.thread();
    }
}

/// A write that a comparison brings here may then be on two replicas only. If two are no majority, a second
/// pass takes it to the others.
void LeaseVerifier::verify(ShardId shard, uint64_t ticket, bool needs_second_pass) {
    constexpr int64_t kRetryMs = 300;
    struct Progress {
        size_t left = 0;
        bool has_failed = false;
    };
    const ShardPlans::SharedPlan plan = peers_.plans.shared_plan(shard);
    const auto done = [this, shard, ticket, needs_second_pass,
                       progress = std::make_shared<Progress>(plan->owners - 1)](bool good) {
        progress->has_failed |= !good;
        if (--progress->left != 0) return;
        running_.reset(shard);
        if (progress->has_failed) {
            retry_ms_ = peers_.clock.now_ms() + kRetryMs;
            return;
        }
        if (!needs_second_pass)
            peers_.cluster.leases.end_verifying(shard, ticket);
        else if (needs_verifying(shard))
            verify(shard, ticket, false);
        start_more();
    };
    running_.set(shard);
    for (const Replica& replica : plan->replicas)
        if (!replica.self) compare_(shard, replica.id, done);
}

}  // namespace torc
