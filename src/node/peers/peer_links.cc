#include "node/peers/peer_links.h"

#include <algorithm>

#include "base/scratch.h"
#include "bus/op_table.h"
#include "keyspace/cluster_state/reaping_rounds.h"

namespace torc {

void PeerLinks::follow_topology(BusDialer& dialer) {
    std::map<NodeId, ActorId> wanted;
    for (const Peer& peer : plans_.topology().peers) {
        if (peer.liveness == Liveness::left || peer.bus.host.empty()) continue;
        const ActorId actor = wanted[peer.id] = peer.usable() ? peer.actor : 0;
        dialer.keep_link(peer.id, peer.bus);
        const auto before = wanted_.find(peer.id);
        if (actor != 0 && before != wanted_.end() && before->second != actor) dialer.redial_now(peer.id);
    }
    for (const auto& [peer, actor] : wanted_)
        if (!wanted.contains(peer)) dialer.drop_link(peer);
    wanted_ = std::move(wanted);
    choose_size_limits();
}

PeerLink& PeerLinks::add(BusLink& socket) {
    PeerLink& link = *(by_socket_[&socket] = std::make_unique<PeerLink>());
    link.socket = &socket;
    link.number = next_number_++;
    link.peer = socket.peer();
    by_number_[link.number] = &link;
    versions_.note(link.peer, socket.version());
    choose_size_limits();
    if (socket.dialled()) dialled_[link.peer] = &link;
    return link;
}

bool PeerLinks::remove(const PeerLink& link) {
    const bool carried_requests = dialled(link.peer) == &link;
    if (carried_requests) dialled_.erase(link.peer);
    by_number_.erase(link.number);
    by_socket_.erase(by_socket_.find(link.socket));
    return carried_requests;
}

void PeerLinks::clear() {
    by_number_.clear();
    dialled_.clear();
    by_socket_.clear();
}

PeerLink* PeerLinks::find(BusLink& socket) const {
    const auto found = by_socket_.find(&socket);
    return found == by_socket_.end() ? nullptr : found->second.get();
}

uint16_t PeerLinks::version_of(NodeId peer) const {
    const PeerLink* const link = dialled(peer);
    return link == nullptr ? 0 : link->version();
}

const Peer* PeerLinks::peer_older_than(uint16_t version) const {
    for (const auto& [id, spoken] : versions_.all())
        if (const Peer* const peer = spoken < version ? plans_.topology().peer(id) : nullptr) return peer;
    return nullptr;
}

void PeerLinks::choose_size_limits() {
    size_limits_ = size_limits_of(versions_.lowest_known(plans_.ring().state()));
}

void PeerLinks::watch_transfers(int64_t now_ms) {
    for (const auto& [number, link] : by_number_)
        link->transfers.look(link->socket->transfers(), now_ms, cluster_.loops);
}

bool PeerLinks::is_transferring(NodeId peer, int64_t now_ms) const {
    const PeerLink* const link = dialled(peer);
    return link != nullptr && link->transfers.is_moving(now_ms);
}

bool PeerLinks::is_congested(NodeId peer) const {
    constexpr size_t kCongestedBytes = size_t{16} << 20;
    const PeerLink* const link = dialled(peer);
    return link != nullptr && link->socket->backlog_bytes() >= kCongestedBytes;
}

bool PeerLinks::send_messages(NodeId to, std::string_view messages) {
    PeerLink* const link = dialled(to);
    if (link != nullptr) frame_of(*link).append(messages);
    return link != nullptr;
}

bool PeerLinks::send_coalesced(NodeId to, std::string_view messages) {
    constexpr size_t kMaxCoalescedBytes = size_t{64} << 10;
    PeerLink* const link = dialled(to);
    if (link == nullptr) return false;
    const bool was_awaited = link->is_frame_awaited;
    frame_of(*link).append(messages);
    link->is_frame_awaited = was_awaited || link->frame.size() >= kMaxCoalescedBytes;
    return true;
}

void PeerLinks::acknowledge(PeerLink& link, uint64_t op) {
    std::string& frame = frame_of(link);
    PeerLink::LastAck& last = link.last_ack;
    if (last.end == frame.size() && last.next_op == op && OpTable::part(op) != 0) {
        extend_ack(frame, last.begin);
    } else {
        last.begin = frame.size();
        append_message(frame, AckMessage{op});
    }
    last.end = frame.size();
    last.next_op = op + 1;
}

/// A frame begins with the ring's epoch and, where tombstones are purged early, with the sender's GC epoch.
void PeerLinks::begin_frame(PeerLink& link) {
    send_frame(link);
    const RingTable& ring = plans_.ring();
    BusFrameHead head{ring.state().cluster_id, ring.state().epoch};
    if (link.version() >= bus_since::kFrameLsns) head.lsns = FrameLsns{};  // send_frame() fills them in
    append_frame_head(link.frame, head);
    with_frames_.push_back(link.number);
    const ReapingRounds& rounds = *cluster_.rounds;
    if (!rounds.in_use() || link.version() < bus_since::kGcEpochs) return;
    // A node outside this ring may belong to a fork of it, where this ring's minimum GC epoch means nothing.
    const Round minimum = ring.is_member(link.peer) ? rounds.fence() : 0;
    append_message(link.frame, RoundMessage{rounds.reached(), minimum});
}

void PeerLinks::send_frame(PeerLink& link) {
    constexpr size_t kMaxBacklogBytes = size_t{64} << 20;
    if (link.frame.empty()) return;
    replace_frame_lsns(link.frame, lsns_.current());
    ClusterCounters::add(cluster_.counters.frames_sent);
    ClusterCounters::add(cluster_.counters.bytes_sent, link.frame.size());
    link.sent_bytes += static_cast<int64_t>(link.frame.size());
    link.socket->send_and_clear(link.frame);
    link.last_ack.end = 0;
    link.is_frame_awaited = false;
    if (link.socket->backlog_bytes() <= kMaxBacklogBytes) return;
    ClusterCounters::add(cluster_.counters.links_overrun);
    link.socket->reset();
}

void PeerLinks::send_frames(int64_t now_ms, bool all) {
    next_due_ms_ = INT64_MAX;
    std::erase_if(with_frames_, [&](LinkNumber number) {
        PeerLink* const link = find(number);
        if (link == nullptr || link->frame.empty()) return true;
        const int64_t due_ms = link->sent_ms + cluster_.coalesce_ms;
        if (!link->is_frame_awaited && !all && now_ms < due_ms) {
            next_due_ms_ = std::min(next_due_ms_, due_ms);
            return false;
        }
        link->sent_ms = now_ms;
        send_frame(*link);
        return true;
    });
}

void PeerLinks::release_buffers() {
    for (const auto& [number, link] : by_number_)
        if (link->frame.empty()) release_if_large(link->frame);
}

}  // namespace torc
