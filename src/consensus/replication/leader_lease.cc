#include "consensus/replication/leader_lease.h"

#include <algorithm>
#include <utility>

namespace torc::consensus {
namespace {

constexpr int64_t kLeaseValidMs = Group::kLeaseMs * 9 / 10;
constexpr int64_t kLeaseRenewalMs = 70;  // one renewal may be lost

}  // namespace

LeaderLease::LeaderLease(const GroupState& state, const Term& term) : state_(state), term_(term) {
    for (const NodeId node : state.quorum.voters()) {
        if (node != state.self) grantors_.push_back({.node = node});
    }
}

Group::LeaseUse LeaderLease::use(int64_t now_ms) {
    is_renewal_due_ = is_renewal_due_ || now_ms >= renew_at_ms_;
    return {.is_valid = now_ms < ends_ms_, .needs_flush = is_renewal_due_};
}

void LeaderLease::on_grant(NodeId from, const LeaderLeaseGrant& grant) {
    const auto sender = std::ranges::find(grantors_, from, &Grantor::node);
    if (sender == grantors_.end() || grant.term != term_) return;
    sender->ends_ms = std::max(sender->ends_ms, grant.ends_ms);
    // This node needs no grant from itself, because it stops leading before it votes.
    const uint64_t latest_ms = std::ranges::max(grantors_, {}, &Grantor::ends_ms).ends_ms;
    ends_ms_ = static_cast<int64_t>(state_.quorum.reached_by_majority([&](NodeId node) {
        const auto grantor = std::ranges::find(grantors_, node, &Grantor::node);
        return grantor != grantors_.end() ? grantor->ends_ms : latest_ms;
    }));
}

void LeaderLease::flush(const Outlet& out) {
    if (!std::exchange(is_renewal_due_, false)) return;
    renew_at_ms_ = out.now_ms() + kLeaseRenewalMs;
    const LeaderLeaseRequest request{term_, static_cast<uint64_t>(out.now_ms() + kLeaseValidMs)};
    for (const Grantor& grantor : grantors_) {
        if (out.reaches(grantor.node)) out.request(grantor.node, request);
    }
}

}  // namespace torc::consensus
