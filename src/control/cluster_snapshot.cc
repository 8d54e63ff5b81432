#include "control/cluster_snapshot.h"

#include <algorithm>
#include <bit>

#include "bus/relay_message.h"
#include "control/ring/ring_joiner.h"
#include "keyspace/cluster_state/replica_disks.h"

namespace torc {
namespace {

/// Gossip is too slow for readiness: a node that is cut off gets no votes, and stretches its own timeouts.
bool is_unresponsive(const Member& member, uint16_t link_version, const RelayTable& relays, int64_t now_ms) {
    constexpr int64_t kUnheardMs = 2000;
    // An older release answers only the probes of gossip.
    if (member.liveness == Liveness::suspect && member.ping_sent_ms != 0 && now_ms - member.ping_sent_ms >= kUnheardMs)
        return true;
    if (!relays.is_silent(member.facts.id)) return false;
    return link_version == 0 ? now_ms - member.last_heard_ms >= kUnheardMs
                             : link_version >= bus_since::kRelays;
}

/// Shards that the node has to do with and doesn't coordinate alone yet.
unsigned unsettled_of(const RingTable& ring, NodeId id, const ShardSet& unsettled) {
    return static_cast<unsigned>((unsettled & (ring.owned(id) | ring.next_owned(id))).count());
}

ClusterNode node_of(const MemberFacts& facts, const ShardSet& unsettled, const RingTable& ring) {
    ClusterNode node;
    node.id = facts.id;
    node.client = facts.client;
    node.bus = facts.bus;
    node.hostname = facts.hostname;
    node.datacenter = facts.datacenter;
    node.rack = facts.rack;
    node.vnodes = facts.vnodes;
    node.ring_epoch = facts.ring_epoch;
    node.unsettled_shards = unsettled_of(ring, facts.id, unsettled);
    const RingState& state = ring.state();
    if (const RingMember* member = state.member(facts.id)) {
        node.in_ring = true;
        node.spare = state.is_spare(facts.id);
        node.vnodes = member->vnodes;
        if (state.move) {
            const bool leaves = state.move->kind == RingMove::Kind::leave;
            node.joining = !leaves && state.move->subject == facts.id;
            node.leaving = leaves && state.move->subject == facts.id;
        }
    }
    return node;
}

}  // namespace

std::vector<ClusterRange> ranges_of(const RingTable& ring) {
    std::vector<ClusterRange> ranges;
    for (unsigned s = 0; s < kShards; ++s) {
        const auto owners = ring.owners(static_cast<ShardId>(s));
        if (owners.empty()) return {};
        const auto last = static_cast<SlotId>((s + 1) * kSlotsPerShard - 1);
        if (!ranges.empty() && std::ranges::equal(ranges.back().owners, owners))
            ranges.back().slots.last = last;
        else
            ranges.push_back(
                {{static_cast<SlotId>(s * kSlotsPerShard), last}, {owners.begin(), owners.end()}});
    }
    return ranges;
}

std::string ClusterSnapshot::why_not_ready(bool has_gathered, bool can_store) const {
    const ClusterNode* const self = picture.node(picture.self);
    if (self == nullptr || !self->in_ring) return "not a member of the cluster";
    if (self->joining) return "joining: receiving its data";
    if (!has_gathered) return "looking for the other nodes";
    // As with quorums, a node stays in service while most of the slots are served.
    if (2 * picture.shards_without_leader > kShards) return "no leader: too few owners are reachable";
    return catch_up.blocks_clients(can_store) ? "catching up with the other replicas" : "";
}

std::shared_ptr<const ClusterSnapshot> SnapshotMaker::snapshot() const {
    std::lock_guard guard(mutex_);
    return snapshot_;
}

/// How far the shards that change hands have got, as far as their takers say.
ClusterMove SnapshotMaker::move_progress(const RingTable& table) const {
    const RingMove& ring_move = *table.state().move;
    ClusterMove move;
    move.kind = ring_move.kind;
    move.subject = ring_move.subject;
    move.replaced = ring_move.replaced;
    move.started_ms = move_started_ms_;
    for (const RingMember& member : table.state().members) {
        const bool self = member.id == cluster_.self;
        const Member* known = self ? nullptr : state_.membership.find(member.id);
        const ShardSet unsettled = known == nullptr ? ShardSet() : shard_set_of(known->facts.unsettled);
        if (table.state().changes_factor()) {  // the shards that it keeps are compared too
            const auto kept = static_cast<unsigned>((table.owned(member.id) & table.next_owned(member.id)).count());
            move.shards_total += kept;
            if (ring_move.is_joint || reports_.has_reached(table.state(), member.id, SwitchStage::ready)) move.shards_done += kept;
        }
        for (const ShardId shard : table.gained(member.id)) {
            ++move.shards_total;
            if (self) {
                move.shards_done += cluster_.settled(shard) ? 1 : 0;
                const ShardCells& cells = cluster_.cells[shard];
                const auto count = [](const std::atomic<int64_t>& n) {
                    return static_cast<uint64_t>(std::max<int64_t>(n.load(std::memory_order_relaxed), 0));
                };
                move.keys += count(cells.keys) + count(cells.tombstones);
                move.bytes += count(cells.bytes);
            } else if (known != nullptr && known->facts.ring_epoch == table.epoch()) {
                move.shards_done += unsettled[shard] ? 0 : 1;
            }
        }
    }
    return move;
}

void SnapshotMaker::add_nodes(ClusterPicture& picture, const Topology& topology, bool is_draining) const {
    const RingTable& ring = *topology.ring;
    const Membership::Now at = state_.cluster_now();
    const auto wall = [&](int64_t monotonic_ms) {
        return monotonic_ms == 0 ? 0 : at.wall_ms - (at.monotonic_ms - monotonic_ms);
    };
    MemberFacts own = state_.membership.self();
    own.ring_epoch = ring.epoch();
    ClusterNode& self = picture.nodes.emplace_back(node_of(own, ~cluster_.taken_shards(), ring));
    self.link_up = true;
    self.cluster_client_port = state_.settings.cluster_client_port;
    self.sentinel_port = state_.settings.sentinel_port;
    self.leaving |= is_draining;
    self.clock_offset_ms = 0;
    const RelayTable::Routes routes = relays_.routes();
    for (const Member* member : state_.membership.members()) {
        ClusterNode& node =
            picture.nodes.emplace_back(node_of(member->facts, shard_set_of(member->facts.unsettled), ring));
        node.liveness = member->liveness;
        node.link_up = state_.links.has(node.id);
        node.is_relayed = routes.contains(node.id);
        node.is_unresponsive = is_unresponsive(*member, state_.links.version(node.id), relays_, at.monotonic_ms);
        node.sentinel_port = state_.links.ports(node.id).sentinel;
        node.cluster_client_port = state_.links.ports(node.id).cluster_clients;
        node.ping_sent_ms = wall(member->ping_sent_ms);
        node.last_heard_ms = wall(member->last_heard_ms);
        if (member->clock_known) node.clock_offset_ms = member->clock_offset_ms;
    }
    const ReplicaDisks disks(topology, cluster_);
    for (ClusterNode& node : picture.nodes) node.has_failing_log = disks.state_of(node.id) >= DiskState::stalled;
    std::ranges::sort(picture.nodes, {}, &ClusterNode::id);
}

void SnapshotMaker::refresh(int64_t clock_skew_ms, bool is_draining) {
    const auto topology = cluster_.topology();
    const RingTable& ring = *topology->ring;
    const RingState& state = ring.state();
    const Membership::Now at = state_.cluster_now();
    if (!state.move)
        move_started_ms_ = 0;
    else if (move_started_ms_ == 0)
        move_started_ms_ = at.wall_ms;

    auto next = std::make_shared<ClusterSnapshot>();
    next->made_ms = at.monotonic_ms;
    ClusterPicture& picture = next->picture;
    picture.self = cluster_.self;
    picture.cluster_id = state.cluster_id;
    picture.epoch = state.epoch;
    picture.clock_skew_ms = clock_skew_ms;
    picture.replication_factor =
        state.cluster_id != 0 ? state.replication_factor : state_.settings.replication_factor;
    picture.last_swap_epoch = state.last_swap ? state.last_swap->epoch : 0;
    picture.coordinators = state.coordinators;
    picture.has_one_coordinator = ring.traits().has_one_coordinator;
    picture.shards_without_leader =
        leader_reach_.count_unreachable(*state_.settings.level_host, picture.self, *topology, at.monotonic_ms);
    add_nodes(picture, *topology, is_draining);
    // Only this thread ever replaces the snapshot.
    picture.ranges = pictured_ring_ == topology->ring ? snapshot_->picture.ranges : ranges_of(ring);
    pictured_ring_ = topology->ring;
    if (state.move) picture.move = move_progress(ring);
    primary_choice_.fill(picture, *topology, cluster_, at.monotonic_ms);
    next->catch_up = readiness_.judge(picture, cluster_.taken_shards());
    next->obstacle_to_founding = joiner_.obstacle_to_founding(false);
    next->obstacle_to_forced_founding = joiner_.obstacle_to_founding(true);
    for (const auto& [peer, links] : state_.links.all())
        for (const BusLink* link : {links.dialled, links.accepted}) {
            if (link == nullptr) continue;
            ClusterLink& shown = next->links.emplace_back();
            shown.node = peer;
            shown.outgoing = link->dialled();
            shown.created_ms = shown.outgoing ? links.dialled_ms : links.accepted_ms;
            shown.send_buffer_used = shown.send_buffer_allocated = link->queued_bytes();
            shown.writable = shown.send_buffer_used != 0;
        }
    std::lock_guard guard(mutex_);
    snapshot_ = std::move(next);
}

}  // namespace torc
