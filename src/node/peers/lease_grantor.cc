#include "node/peers/lease_grantor.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/mutant.h"

namespace torc {

LeaseGrantor::LeaseGrantor(ClusterCore& cluster, const LiveSettings& live, const ShardPlans& plans,
                           PeerLinks& links, const LoopClock& clock, unsigned thread, unsigned threads)
    : cluster_(cluster),
      live_(live),
      plans_(plans),
      links_(links),
      clock_(clock),
      thread_(static_cast<uint16_t>(thread)),
      threads_(static_cast<uint16_t>(threads)),
      forgotten_promises_end_ms_(clock.now_ms() + (live.read_leases ? ReadLeases::kPromiseMs : 0)),
      last_promise_ends_ms_(forgotten_promises_end_ms_),
      no_grants_until_ms_(forgotten_promises_end_ms_) {}

/// A later request extends the promise, but it isn't granted before the operation has ended.
int64_t LeaseGrantor::end_of_wait_ms(NodeId replica, int64_t begun_ms) const {
    const auto holder = holders_.find(replica);
    const int64_t promised_ms = holder == holders_.end() ? INT64_MIN : holder->second.promised_until_ms;
    return std::min(std::max(promised_ms, forgotten_promises_end_ms_), begun_ms + ReadLeases::kPromiseMs);
}

bool LeaseGrantor::must_wait_for(NodeId replica, int64_t begun_ms) {
    if (clock_.now_ms() >= last_promise_ends_ms_ || mutant("lease-not-awaited")) return false;
    const int64_t end_ms = end_of_wait_ms(replica, begun_ms);
    if (clock_.now_ms() >= end_ms) return false;
    next_check_ms_ = std::min(next_check_ms_, end_ms);
    return true;
}

bool LeaseGrantor::must_wait_for_any(const ShardPlan& plan, const Quorum& answered, int64_t begun_ms) {
    for (size_t place = 0; place < plan.owners; ++place) {
        const Replica& owner = plan.replicas[place];
        if (!owner.self && !answered.counted(place) && must_wait_for(owner.id, begun_ms)) return true;
    }
    return false;
}

/// The holders that have the write must pass it on before they show it, since they may be too few for a
/// quorum.
void LeaseGrantor::note_miss(NodeId replica, ShardId shard, int64_t begun_ms) {
    for (auto& [node, holder] : holders_) holder.missed.set(shard);
    no_grants_until_ms_ = std::max(no_grants_until_ms_, end_of_wait_ms(replica, begun_ms));
}

/// Writes that were in flight together count once, so a single stall doesn't cost a replica its lease.
void LeaseGrantor::note_lag(NodeId replica, int64_t begun_ns, int64_t lag_ns) {
    constexpr int64_t kMaxSampleNs = 40'000'000, kSamples = 16;
    Holder& holder = holders_[replica];
    if (begun_ns < holder.lag_noted_ns) return;
    holder.lag_noted_ns = clock_.now_ns();
    holder.mean_lag_ns += (std::min(lag_ns, kMaxSampleNs) - holder.mean_lag_ns) / kSamples;
}

bool LeaseGrantor::is_lagging(const Holder& holder) const {
    constexpr int64_t kMaxMeanLagNs = 10'000'000, kRememberedNs = 10'000'000'000;
    return holder.mean_lag_ns > kMaxMeanLagNs && clock_.now_ns() < holder.lag_noted_ns + kRememberedNs;
}

/// A write that waits out a promise must still meet its deadline.
bool LeaseGrantor::may_grant(uint64_t epoch) const {
    return live_.read_leases.load(std::memory_order_relaxed) && epoch == plans_.ring().epoch() &&
           !plans_.awaits_newer_ring() && clock_.request_timeout_ms() >= 2 * ReadLeases::kPromiseMs;
}

void LeaseGrantor::on_request(const PeerLink& link, uint64_t epoch, const LeaseRequest& request) {
    if (links_.dialled(link.peer) != &link) return;  // this thread's writes take another link
    Holder& holder = holders_[link.peer];
    if (!request.requested_ms) {
        holder.promised_until_ms = INT64_MIN;
    } else if (may_grant(epoch) && !holder.awaits_grant && !is_lagging(holder)) {
        holder.awaits_grant = true;
        last_promise_ends_ms_ = holder.promised_until_ms = clock_.now_ms() + ReadLeases::kPromiseMs;
        enqueue({link.peer, link.number, *request.requested_ms});
    }
}

void LeaseGrantor::on_own_request(int64_t requested_ms) {
    Holder& holder = holders_[cluster_.self];
    if (may_grant(plans_.ring().epoch()) && !std::exchange(holder.awaits_grant, true))
        enqueue({cluster_.self, 0, requested_ms});
}

void LeaseGrantor::enqueue(const Request& request) {
    rounds_.back().requests.push_back(request);
    rounds_.emplace_back();
}

void LeaseGrantor::end_rounds() {
    if (clock_.now_ms() < no_grants_until_ms_) return;
    const auto has_ended = [](const Round& round) {
        return round.mark.use_count() == 1 || mutant("lease-before-writes-end");
    };
    for (; rounds_.size() > 1 && has_ended(rounds_.front()); rounds_.pop_front())
        for (const Request& request : rounds_.front().requests) grant(request);
}

void LeaseGrantor::grant(const Request& request) {
    Holder& holder = holders_[request.holder];
    holder.awaits_grant = false;
    if (request.link != 0 && links_.find(request.link) == nullptr) return;
    TORC_CHECK(clock_.now_ms() >= no_grants_until_ms_);  // Invariant 24
    const LeaseGrant lease{request.requested_ms, thread_, threads_, std::exchange(holder.missed, {})};
    if (request.link == 0)
        cluster_.leases.add(cluster_.self, plans_.ring().epoch(), lease, clock_.now_ms());
    else
        links_.answer(request.link, lease);
}

void LeaseGrantor::on_link_up(const PeerLink& link) {
    holders_[link.peer].missed.set();
}

/// The promises stand, since a holder may not know the new ring yet.
void LeaseGrantor::on_ring_change() {
    for (Round& round : rounds_) round.requests.clear();
    for (auto& [node, holder] : holders_) holder.awaits_grant = false;
}

}  // namespace torc
