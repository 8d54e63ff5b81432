#include "node/peers/fencing.h"

#include <algorithm>

#include "base/mutant.h"
#include "keyspace/cluster_state/reaping_rounds.h"

namespace torc {

void Fencing::announce_new_fences() {
    for (const Peer& peer : plans_.topology().peers) {
        uint64_t& announced = announced_[peer.id];
        if (peer.doubted <= announced) continue;
        announced = peer.doubted;
        for (const auto& [id, link] : links_.all_dialled()) announce(*link, peer.id, peer.doubted);
    }
}

void Fencing::announce_all_fences(PeerLink& link) {
    for (const Peer& peer : plans_.topology().peers) announce(link, peer.id, peer.doubted);
}

void Fencing::announce_own_fence(PeerLink& link) {
    announce(link, link.peer, cluster_.doubted.doubted_in(link.peer));
}

void Fencing::announce(PeerLink& link, NodeId node, uint64_t incarnation) {
    if (incarnation != 0 && link.version() >= bus_since::kFencing)
        append_message(links_.frame_of(link), DoubtMessage{node, incarnation});
}

void Fencing::on_announcement(const DoubtMessage& message) {
    if (message.node == cluster_.self)
        cluster_.hear_doubt(message.incarnation);
    else
        cluster_.doubted.doubt(message.node, message.incarnation);
}

bool Fencing::is_fenced(PeerLink& link) const {
    PeerLink::Standing& standing = link.standing;
    const Topology& topology = plans_.topology();
    const uint64_t version = cluster_.doubted.version();
    if (standing.fences_version != version || standing.topology_version != topology.version) {
        standing.fences_version = version;
        standing.topology_version = topology.version;
        const Peer* const peer = topology.peer(link.peer);
        const uint64_t down_in = cluster_.doubted.doubted_in(link.peer);
        standing.is_fenced = link.version() >= bus_since::kFencing && peer != nullptr && down_in != 0 &&
                             down_in >= peer->incarnation;
    }
    return standing.is_fenced;
}

BusStatus Fencing::verdict(PeerLink& link, uint64_t epoch, MergeReason reason) const {
    if (reason == MergeReason::repair) return BusStatus::done;
    if (reason == MergeReason::write && epoch < plans_.newest_epoch()) return BusStatus::elsewhere;
    return is_fenced(link) ? BusStatus::doubted : BusStatus::done;
}

bool Fencing::backs(NodeId writer, const ShardSet& shards) const {
    bool backs_all = true;
    for_each_shard(shards, [&](ShardId shard) { backs_all &= backs(writer, shard); });
    return backs_all;
}

/// Nobody fetches from a new replica until the move has ended. After a restart, one that lacks the final ring
/// would back a node that lacks it too. So it acknowledges no write of that ring before it has the ring
/// itself.
bool Fencing::is_gaining_shards() const {
    const RingTable& ring = plans_.ring();
    return cluster_.promises.is_on() && (ring.next_owned(cluster_.self) & ~ring.owned(cluster_.self)).any();
}

/// Each datacenter has a coordinator of its own, and a fallback replica acknowledges anybody.
bool Fencing::needs_no_backing(NodeId writer, ShardId shard) const {
    const Peer* const peer = plans_.topology().peer(writer);
    const RingTable& ring = plans_.ring();
    return (peer != nullptr && peer->datacenter != cluster_.datacenter) ||
           (!ring.owns(cluster_.self, shard) && !ring.will_own(cluster_.self, shard)) ||
           mutant("unbacked-write-acknowledged");
}

void Fencing::check_gc_epoch(PeerLink& link, BusFrameReader& reader) {
    ReapingRounds& rounds = *cluster_.rounds;
    BusFrameReader rest = reader;
    const auto first = rest.next();
    const auto sent =
        first && first->kind == BusKind::round ? decode_fixed<RoundMessage>(first->body) : std::nullopt;
    if (sent) {
        reader = rest;
        rounds.hear_fence(link.peer, sent->fence);
    }
    const RingTable& ring = plans_.ring();
    const Round minimum = rounds.fence();
    bool& is_below = link.standing.is_below_gc_epoch;
    if (minimum == 0 || mutant("fence-ignored"))
        is_below = false;
    else if (sent)
        is_below = sent->reached < minimum || std::ranges::binary_search(ring.state().barred, link.peer);
    else  // The peer has never had a GC epoch, which is safe only if it joined with a later ring.
        is_below = round_zero(reader.head().epoch) < minimum || !ring.is_member(link.peer);
}

/// Messages that bring cells or make a quorum are ignored. A node that knows that it has left the ring may
/// still learn which of its cells the owners have (MergeServer).
bool Fencing::passes_below_gc_epoch(const PeerLink& link, const BusFrameHead& head, BusKind kind) const {
    switch (kind) {
        case BusKind::merge:
        case BusKind::read:
        case BusKind::exchange:
            return !plans_.ring().is_member(link.peer) && head.epoch >= plans_.ring().epoch();
        case BusKind::patch:
        case BusKind::ack:
        case BusKind::read_reply:
        case BusKind::exchange_reply:
            return false;
        default:
            return true;
    }
}

}  // namespace torc
