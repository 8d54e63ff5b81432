#include "control/peers/busy_watch.h"

#include <algorithm>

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
/// A run of extensions begins with shorter ones, for this long. A thread that hangs in a disk call looks busy
/// at first, and a promise can't be taken back.
constexpr int64_t kFirstExtensionMs = 1000;
/// A long transfer counts for this long after its last progress, so that its command can start.
constexpr int64_t kAfterTransferMs = 5000;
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

void BusyWatch::on_tick(Membership::Now now) {
    const bool is_stuck = cluster_.loops.look() >= kBusyAfterTicks;
    if (now.monotonic_ms < next_extension_ms_) return;
    const bool has_long_transfer = follow_long_transfer(now);
    // A command that was forwarded here as a switch of levels began waits for the end of that switch.
    const bool is_switching = cluster_.topology()->ring->state().pauses_commands();
    const bool is_busy = (cluster_.loops.take_backlog() || is_stuck || is_switching || has_long_transfer) &&
                         !is_about_to_be_replaced(cluster_);
    const bool has_waiting_forwards =
        cluster_.loops.take_waiting_forwards() && !is_about_to_be_replaced(cluster_);
    const bool is_any_busy = is_busy || now.monotonic_ms < peer_busy_until_ms_;
    if (!is_any_busy && !has_waiting_forwards && now.monotonic_ms >= peer_forwards_until_ms_) return;
    next_extension_ms_ = now.monotonic_ms + kExtendEveryMs;
    if (now.monotonic_ms >= extended_until_ms_) first_extension_ms_ = now.monotonic_ms;
    const bool is_early = now.monotonic_ms - first_extension_ms_ < kFirstExtensionMs;
    extended_until_ms_ = now.monotonic_ms + (is_early ? kFirstExtensionMs : kExtensionMs);
    if (is_any_busy) cluster_.extensions.extend(DeadlineExtensions::kAnyPeer, extended_until_ms_);
    cluster_.extensions.extend(cluster_.self, extended_until_ms_);
    const State busy = has_long_transfer ? State::long_transfer : State::busy;
    const State state = is_busy ? busy : has_waiting_forwards ? State::forwards_wait : State::waiting;
    const std::shared_ptr<const Topology> topology = cluster_.topology();
    for (const Peer& peer : topology->peers)
        if (peer.liveness == Liveness::alive && !is_about_to_be_replaced(peer, *topology, cluster_))
            extend(peer.id, now, state);
}

/// Returns true while this node sends or receives a frame or entry that takes seconds.
bool BusyWatch::follow_long_transfer(Membership::Now now) {
    if (cluster_.loops.take_long_transfer()) {
        if (now.monotonic_ms >= long_transfer_.until_ms) long_transfer_.since_ms = now.wall_ms;
        long_transfer_.until_ms = now.monotonic_ms + kAfterTransferMs;
        cluster_.extensions.note_long_transfer(now.monotonic_ms);
    }
    return now.monotonic_ms < long_transfer_.until_ms;
}

void BusyWatch::extend(NodeId peer, Membership::Now now, State state) {
    Extension& extension = extensions_[peer];
    // After a gap, commands with an earlier deadline may have been given up.
    if (now.monotonic_ms + kPromiseMarginMs >= extension.until_ms) extension.since_ms = now.wall_ms;
    extension.until_ms = extended_until_ms_;
    cluster_.extensions.extend(peer, extension.until_ms);
    int64_t since_ms = extension.since_ms;
    // Commands that had waited their longest before the transfer may have been given up too.
    if (state == State::long_transfer)
        since_ms = std::max(since_ms, long_transfer_.since_ms - DeadlineExtensions::kLongestMs);
    WireWriter message;
    message.u8(static_cast<uint8_t>(state));
    const int64_t until_ms = now.wall_ms + extension.until_ms - now.monotonic_ms;
    message.i64(clocks_.deadline_for(peer, since_ms + kPromiseMarginMs));
    message.i64(clocks_.deadline_for(peer, until_ms - kPromiseMarginMs));
    outgoing_.push_back({peer, message.take()});
}

void BusyWatch::on_message(NodeId from, std::string_view payload, Membership::Now now) {
    WireReader reader(payload);
    const auto state = static_cast<State>(reader.u8());
    DeadlineExtensions::Promise promise;
    promise.since_ms = reader.i64();
    promise.until_ms = reader.i64();
    promise.has_long_transfer = state == State::long_transfer;
    if (!reader.finished() || promise.since_ms < 0 || cluster_.topology()->peer(from) == nullptr) return;
    promise.since_ms = clocks_.deadline_from(from, promise.since_ms);
    promise.until_ms = clocks_.deadline_from(from, promise.until_ms);
    cluster_.extensions.note_promise(from, promise);
    if (promise.has_long_transfer) cluster_.extensions.note_long_transfer(now.monotonic_ms);
    if (state == State::waiting) return;
    (state == State::forwards_wait ? peer_forwards_until_ms_ : peer_busy_until_ms_) =
        now.monotonic_ms + kPeerBusyMs;
}

}  // namespace torc
