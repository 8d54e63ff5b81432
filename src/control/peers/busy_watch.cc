#include "control/peers/busy_watch.h"

#include "cluster/wire/wire.h"
#include "keyspace/cluster_state/replica_disks.h"

namespace torc {
namespace {

/// 250 ms. An idle loop begins an iteration every 100 ms.
constexpr unsigned kBusyAfterTicks = 10;
constexpr int64_t kExtendEveryMs = 200;
/// A peer counts as busy for this long after it has said so.
constexpr int64_t kPeerBusyMs = 500;
constexpr int64_t kExtensionMs = 2000;
/// A promise is this much shorter than the extension, at both ends, because clocks differ.
constexpr int64_t kPromiseMarginMs = 100;

bool is_about_to_be_replaced(const ClusterCore& cluster) {
    const DiskState disk = cluster.disk;
    return disk == DiskState::hung ||
           (disk == DiskState::stalled && ReplicaDisks(*cluster.topology(), cluster).is_replaceable());
}

bool is_about_to_be_replaced(const Peer& peer, const Topology& topology, const ClusterCore& cluster) {
    if (peer.disk != DiskState::stalled) return false;
    const ReplicaDisks disks(topology, cluster);
    bool has_majority = false;
    for_each_shard(topology.ring->owned(peer.id),
                   [&](ShardId shard) { has_majority = has_majority || disks.has_healthy_majority(shard); });
    return has_majority;
}

}  // namespace

void BusyWatch::on_tick(Membership::Now now, bool is_slow) {
    const bool is_stuck = cluster_.loops.look() >= kBusyAfterTicks;
    if (now.monotonic_ms < next_extension_ms_) return;
    const bool is_busy =
        (cluster_.loops.take_backlog() || is_stuck || is_slow) && !is_about_to_be_replaced(cluster_);
    if (!is_busy && now.monotonic_ms >= peer_busy_until_ms_) return;
    next_extension_ms_ = now.monotonic_ms + kExtendEveryMs;
    cluster_.extensions.extend(DeadlineExtensions::kAnyPeer, now.monotonic_ms + kExtensionMs);
    const std::shared_ptr<const Topology> topology = cluster_.topology();
    for (const Peer& peer : topology->peers)
        if (peer.liveness == Liveness::alive && !is_about_to_be_replaced(peer, *topology, cluster_))
            extend(peer.id, now, is_busy);
}

void BusyWatch::extend(NodeId peer, Membership::Now now, bool is_busy) {
    const int64_t cluster_ms = now.wall_ms;
    Extension& extension = extensions_[peer];
    // After a gap, commands with an earlier deadline may have been given up.
    if (now.monotonic_ms + kPromiseMarginMs >= extension.until_ms) extension.since_ms = cluster_ms;
    extension.until_ms = now.monotonic_ms + kExtensionMs;
    cluster_.extensions.extend(peer, extension.until_ms);
    WireWriter message;
    message.u8(is_busy ? 1 : 0);
    message.i64(extension.since_ms + kPromiseMarginMs);
    message.i64(cluster_ms + kExtensionMs - kPromiseMarginMs);
    outgoing_.push_back({peer, message.take()});
}

void BusyWatch::on_message(NodeId from, std::string_view payload, Membership::Now now) {
    WireReader reader(payload);
    const bool is_busy = reader.u8() != 0;
    DeadlineExtensions::Promise promise;
    promise.since_ms = reader.i64();
    promise.until_ms = reader.i64();
    if (!reader.finished() || promise.since_ms < 0 || cluster_.topology()->peer(from) == nullptr) return;
    cluster_.extensions.note_promise(from, promise);
    if (is_busy) peer_busy_until_ms_ = now.monotonic_ms + kPeerBusyMs;
}

}  // namespace torc
