#include "node/peers/lease_holder.h"

#include <algorithm>
#include <utility>

#include "base/mutant.h"

namespace torc {

LeaseHolder::Check LeaseHolder::check(const ClientCore& client, Consistency level) {
    Check check;
    const bool names_level = client.cluster.request.read_level != ForwardMessage::kDefaultLevel;
    if (level == Consistency::all || names_level || ConsistencyLevels::strict(client) ||
        !live_.read_leases.load(std::memory_order_relaxed) || !cluster_.placement.is_plain())
        return check;
    check.holder_ = this;
    check.now_ms_ = read_clocks_ms();
    cluster_.leases.refresh(held_);
    return check;
}

int64_t LeaseHolder::read_clocks_ms() {
    const LeaseClock::Reading reading = clock_.read();
    if (reading.was_paused && !mutant("lease-outlives-pause")) cluster_.leases.give_up();
    return reading.now_ms;
}

bool LeaseHolder::covers(SlotId slot, int64_t now_ms) {
    const ShardId shard = shard_of(slot);
    const ShardPlan& plan = plans_.plan(shard);
    if (!plan.all_near || plan.owners < 2 ||
        own_copy_.need_of(shard, Use::read, Consistency::quorum) != Need::digests)
        return false;
    ReadLeases& leases = cluster_.leases;
    note_demand(now_ms);
    const std::optional<int64_t> since_ms = held_since_ms(plan);
    return since_ms && now_ms < *since_ms + ReadLeases::kValidMs && leases.is_verified(shard) &&
           (!leases.has_changed_since(slot, *since_ms) || mutant("lease-shows-write-in-flight"));
}

/// A renewal costs this thread a round trip to every member, and a leased read saves one. So a large ring
/// needs enough reads to pay for its leases.
void LeaseHolder::note_demand(int64_t now_ms) {
    constexpr size_t kMembersOfSmallRing = 7;
    if (now_ms >= counts_reads_until_ms_) {
        counts_reads_until_ms_ = now_ms + ReadLeases::kRenewMs;
        recent_reads_ = 0;
    }
    if (++recent_reads_ + kMembersOfSmallRing > plans_.ring().state().members.size())
        cluster_.leases.want(now_ms);
}

/// The oldest of the replicas' leases, this node's own included. Nothing if one is missing, or has lapsed
/// since.
std::optional<int64_t> LeaseHolder::held_since_ms(const ShardPlan& plan) const {
    if (held_.epoch != plans_.ring().epoch() || plans_.awaits_newer_ring()) return std::nullopt;
    int64_t since_ms = INT64_MAX, resumed_ms = INT64_MIN;
    for (const Replica& replica : plan.replicas) {
        const auto lease =
            std::ranges::lower_bound(held_.leases, replica.id, {}, &ReadLeases::Lease::grantor);
        if (lease == held_.leases.end() || lease->grantor != replica.id) return std::nullopt;
        since_ms = std::min(since_ms, lease->since_ms);
        resumed_ms = std::max(resumed_ms, lease->resumed_ms);
    }
    return resumed_ms < since_ms ? std::optional(since_ms) : std::nullopt;
}

/// A member of an older release would neither keep a promise, nor wait for leases to end in a ring change.
bool LeaseHolder::may_hold() const {
    return live_.read_leases.load(std::memory_order_relaxed) &&
           plans_.topology().handover == HandoverStage::none && cluster_.disk == DiskState::healthy &&
           links_.all_members_speak(bus_since::kLeases);
}

bool LeaseHolder::renew() {
    const int64_t now_ms = read_clocks_ms();
    renew_ms_ = now_ms + ReadLeases::kRenewMs;
    if (!cluster_.leases.is_wanted(now_ms) || !may_hold()) {
        give_up();
        return false;
    }
    has_requested_ = true;
    cluster_.leases.begin_request(now_ms);
    own_grantor_.on_own_request(now_ms);
    send({now_ms});
    return true;
}

void LeaseHolder::on_grant(NodeId grantor, uint64_t epoch, const LeaseGrant& grant) {
    cluster_.leases.add(grantor, epoch, grant, read_clocks_ms());
}

void LeaseHolder::on_topology_change() {
    if (plans_.topology().handover != HandoverStage::none) give_up();
}

void LeaseHolder::give_up() {
    if (!std::exchange(has_requested_, false)) return;
    cluster_.leases.give_up();
    send({std::nullopt});
}

void LeaseHolder::send(const LeaseRequest& request) {
    for (const auto& [number, link] : links_.all())
        if (!link->socket->dialled() && link->version() >= bus_since::kLeases)
            append_message(links_.frame_of(*link), request);
}

}  // namespace torc
