#include "node/peers/subscriber_sync.h"

#include <algorithm>

#include "commands/cluster/port_view.h"
#include "node/local/core/worker_core.h"

namespace torc {
namespace {

constexpr size_t kSubscribersMessageBytes = size_t{256} << 10;
/// Further changes wait while a link has this much unsent, so that they don't crowd out its writes.
constexpr size_t kMaxQueuedForSubscribers = size_t{8} << 20;

}  // namespace

SubscriberSync::SubscriberSync(WorkerCore& worker, const ShardPlans& plans, PeerLinks& links,
                               const LoopClock& clock, InvalidationRelay& invalidations)
    : worker_(worker), plans_(plans), links_(links), clock_(clock), invalidations_(invalidations) {
    worker_.subscriptions = this;
}

SubscriberSync::~SubscriberSync() {
    worker_.subscriptions = nullptr;
}

void SubscriberSync::follow_topology() {
    const Topology& topology = plans_.topology();
    const ClusterCore& cluster = *worker_.node.cluster;
    topology_version_ = topology.version;
    ChannelTable::Cluster seen;
    seen.version = topology.version;
    seen.self = cluster.self;
    seen.has_one_coordinator = plans_.ring().traits().acts_as_one_server;
    seen.has_cluster_port = usual_port_view(worker_.live) == PortView::standalone;
    seen.is_replica = seen.has_one_coordinator && shown_owner(topology, cluster, 0) != cluster.self;
    seen.scope_is_node = worker_.live.scope_is_node();
    std::map<NodeId, uint64_t> actors;
    for (const Peer& peer : topology.peers) {
        actors[peer.id] = peer.actor;
        const bool is_owner = plans_.ring().owned(peer.id).any();
        if (peer.usable()) seen.live_peers.push_back(peer.id);
        if (is_owner) seen.owners.push_back(peer.id);
        if (is_owner && peer.usable()) seen.live_owners.push_back(peer.id);
    }
    worker_.node.channels.remote().forget_ended_runs(actors);
    worker_.node.channels.follow(seen);
}

bool SubscriberSync::on_message(PeerLink& link, const BusFrameReader::Message& message) {
    if (message.kind == BusKind::confirm) {
        const auto confirmation = decode_fixed<ConfirmMessage>(message.body);
        const auto to = outgoing_.find(link.number);
        if (!confirmation || to == outgoing_.end()) return false;
        to->second.confirmed = confirmation->number;
        release_replies();
        return true;
    }
    const auto changes = decode_subscribers(message.body);
    if (!changes) return false;
    incoming_[link.number] = changes->source;
    worker_.node.channels.apply_remote(link.peer, *changes);
    if (changes->number != 0) append_message(links_.frame_of(link), ConfirmMessage{changes->number});
    return true;
}

// ---- sending

void SubscriberSync::Outgoing::add(ChannelKind kind, std::string_view name, int added) {
    if (name.size() > kMaxNameBytes) return;
    const auto entry = unsent.try_emplace({kind, std::string(name)}).first;
    entry->second += added;
    if (entry->second == 0) unsent.erase(entry);
}

void SubscriberSync::on_subscription(const ClientCore& client, ChannelKind kind, std::string_view name,
                                     int added) {
    had_subscribers_ = true;
    if (links_.all_dialled().empty()) return;
    for (auto& [number, to] : outgoing_) to.add(kind, name, added);
    const ChannelTable& channels = worker_.node.channels;
    const bool may_get_events = channels.publishes_all_events() && worker_.node.notifier.kinds() != 0;
    if (channels.is_one_redis() || may_get_events) changed_by_ = client.state->id;
    // A connection that closes does so after its loop iteration.
    if (!std::exchange(has_unsent_, true)) worker_.host.post([] {});
}

/// A confirmation also covers the request for invalidations, which goes before it on the same link.
void SubscriberSync::on_tracking(const ClientCore& client) {
    invalidations_.subscribe_everywhere();
    changed_by_ = client.state->id;
}

void SubscriberSync::on_link_up(const PeerLink& link) {
    if (link.version() < bus_since::kSubscribers) return;
    Outgoing& to = outgoing_[link.number];
    to.peer = link.peer;
    to.must_replace = had_subscribers_;
    for (const ClientCore* const client : worker_.clients) {
        if (client->feeder != nullptr) continue;
        for (size_t kind = 0; kind < kChannelKinds; ++kind)
            for (const std::string& name : client->state->listens_to[kind])
                to.add(static_cast<ChannelKind>(kind), name, 1);
    }
    has_unsent_ = true;
}

void SubscriberSync::on_link_down(const PeerLink& link) {
    if (outgoing_.erase(link.number) != 0) release_replies();
    if (const auto source = incoming_.extract(link.number))
        worker_.node.channels.remote().drop(link.peer, source.mapped());
}

void SubscriberSync::send_all() {
    const auto is_behind = [this](const Outgoing& to) {
        return !to.unsent.empty() || to.asked != last_held_ || to.must_replace ||
               to.knows_of_cluster_clients != worker_.node.channels.has_cluster_clients();
    };
    has_unsent_ = false;
    for (auto& [number, to] : outgoing_) {
        PeerLink* const link = links_.find(number);
        if (link == nullptr) continue;  // the worker is stopping
        while (is_behind(to) && link->socket->backlog_bytes() < kMaxQueuedForSubscribers)
            send_some(*link, to);
        has_unsent_ |= is_behind(to);
    }
}

void SubscriberSync::send_some(PeerLink& link, Outgoing& to) {
    SubscribersMessage message;
    message.source = {worker_.node.cluster->actor, link.number, static_cast<uint16_t>(worker_.index)};
    message.has_cluster_clients = worker_.node.channels.has_cluster_clients();
    to.knows_of_cluster_clients = message.has_cluster_clients;
    auto next = to.unsent.begin();
    for (size_t bytes = 0; next != to.unsent.end() && bytes < kSubscribersMessageBytes; ++next) {
        const auto& [kind, name] = next->first;
        message.entries.push_back({static_cast<uint8_t>(kind), next->second, name});
        bytes += sizeof(SubscribersMessage::Entry) + name.size();
    }
    if (next == to.unsent.end() && to.asked != last_held_) message.number = to.asked = last_held_;
    append_message(links_.frame_of(link), message);
    to.unsent.erase(to.unsent.begin(), next);
    to.must_replace = false;
}

// ---- replies that wait

bool SubscriberSync::try_hold(ClientCore& client) {
    if (std::exchange(changed_by_, 0) != client.state->id) return false;
    const auto must_confirm = [this](const auto& entry) { return is_awaited(entry.second, last_held_ + 1); };
    if (client.state->block.kind != Block::Kind::none || std::ranges::none_of(outgoing_, must_confirm))
        return false;
    const uint64_t slot = client.replies->next_number() - (client.reply_is_pending ? 1 : 0);
    client.replies->hold(slot);
    client.pushes_follow = slot;
    held_.push_back({++last_held_, clock_.now_ms() + confirm_timeout_ms(clock_), {client.replies, slot}});
    has_unsent_ = true;
    return true;
}

void SubscriberSync::queue_held_reply(ClientCore& client, size_t mark) {
    if (std::exchange(client.reply_is_pending, true)) return;
    const uint64_t slot = client.replies->push_pending(client.output.view().substr(mark), 0, 0);
    client.output.truncate(mark);
    client.replies->complete(slot);
}

bool SubscriberSync::is_awaited(const Outgoing& to, uint64_t number) const {
    if (to.confirmed >= number || to.confirmed < to.missed) return false;
    const Peer* const peer = plans_.topology().peer(to.peer);
    return peer != nullptr && peer->usable();
}

void SubscriberSync::release_replies() {
    for (; !held_.empty(); held_.pop_front()) {
        const HeldReply& first = held_.front();
        for (auto& [number, to] : outgoing_) {
            if (!is_awaited(to, first.number)) continue;
            if (clock_.now_ms() < first.deadline_ms) return;
            to.missed = first.number;
        }
        first.ticket.release();
    }
}

void SubscriberSync::on_timer() {
    if (worker_.index == 0) follow_topology();  // this node may become the primary under the same topology
    has_unsent_ |= worker_.node.channels.has_cluster_clients();  // a peer may not know yet
    release_replies();
}

}  // namespace torc
