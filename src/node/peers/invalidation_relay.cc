#include "node/peers/invalidation_relay.h"

#include <algorithm>
#include <string>
#include <utility>

#include "node/local/clients/client_core.h"
#include "node/local/pubsub/tracking_table.h"

namespace torc {
namespace {

constexpr int64_t kRenewTrackingMs = 1000;
/// When more key names than this changed at once, the peers' clients flush their caches instead.
constexpr size_t kMaxInvalidationBytes = size_t{1} << 20;
/// So do the clients of a peer with more unsent bytes.
constexpr size_t kMaxQueuedForInvalidations = size_t{32} << 20;

using WrittenEvent = WrittenMessage::Event;

}  // namespace

void InvalidationRelay::subscribe(PeerLink& link) {
    if (link.version() >= bus_since::kTracking) append_message(links_.frame_of(link), TrackingMessage{true});
}

void InvalidationRelay::subscribe_everywhere() {
    cluster_.tracking_peers.expect_first_answers_by(clock_.now_ms() + confirm_timeout_ms(clock_));
    for (const auto& [peer, link] : links_.all_dialled()) subscribe(*link);
}

void InvalidationRelay::on_link_up(PeerLink& link) {
    if (!tracking_.any()) return;
    on_link_down(link.peer);  // no client has waited for this link
    subscribe(link);
}

void InvalidationRelay::on_link_down(NodeId peer) {
    tracking_.merge_filter().forget_peer_time(peer);
    if (cluster_.tracking_peers.lose(peer)) tracking_.invalidate_all();
    if (relays_.erase(peer) != 0)
        for (const NodeId other : cluster_.tracking_peers.to_tell()) cluster_.tracking_peers.missed(other);
}

/// A subscription only ends by lapsing. A message that ended it could overtake another worker's new one.
void InvalidationRelay::on_timer(int64_t wall_ms) {
    cluster_.changed_keys.on_tick(wall_ms, links_.peer_older_than(bus_since::kWritten) != nullptr);
    maintain_merge_filter();
    if (clock_.now_ms() - renewed_ms_ < kRenewTrackingMs) return;
    renewed_ms_ = clock_.now_ms();
    cluster_.tracking_peers.forget_silent(renewed_ms_);
    if (!tracking_.any()) return;
    subscribe_everywhere();
    if (cluster_.tracking_peers.lose_silent(renewed_ms_ - kRenewTrackingMs - clock_.request_timeout_ms()))
        tracking_.invalidate_all();
}

void InvalidationRelay::report(std::span<const KeyChange> changes, CommandSender sender) {
    if (!cluster_.changed_keys.wanted()) return;
    WrittenMessage message{.client = sender.client};
    for (const KeyChange& change : changes)
        if (change.what != KeyChange::What::missed && change.what != KeyChange::What::named)
            message.keys.emplace_back(change.key);
    if (message.keys.empty()) return;
    if (sender.is_relay) return report_relayed(std::move(message), sender);
    message.time_ns = exact_now_ns();
    note_write(cluster_.self, message, sender.link == 0 ? sender.client : 0);
    send(message, sender.link);
}

/// Only the node that has relayed a write knows its client. So the report takes the reply's way back.
void InvalidationRelay::report_relayed(WrittenMessage message, CommandSender sender) {
    message.time_ns = exact_now_ns();
    message.client = sender.client;
    if (PeerLink* const back = sender.is_relay ? links_.find(sender.link) : nullptr) {
        relays_.insert(back->peer);
        message.event = WrittenEvent::to_relay;
        return append_message(links_.frame_of(*back), message);
    }
    message.event = WrittenEvent::from_relay;
    const uint64_t own_client = sender.link == 0 ? sender.client : 0;
    note_write(cluster_.self, message, own_client);
    tracking_.tell_changed(message.keys, own_client);
    send(message, sender.link);
}

void InvalidationRelay::report_merges() {
    if (note_topology() && cluster_.changed_keys.take_has_read()) send_time();
    const std::vector<ChangedKeys::Report> reports = cluster_.changed_keys.take();
    const int64_t now_ns = clock_.now_ns();
    WrittenMessage untimed;
    for (const auto& [key, read_ns, merged_ns] : reports) {
        if (read_ns) {
            if (tracking_.any())
                tracking_.merge_filter().add({key, cluster_.self, true, *read_ns, merged_ns, now_ns});
            send({.event = WrittenEvent::merge, .time_ns = merged_ns, .read_ns = *read_ns, .keys = {key}});
        } else {
            untimed.keys.emplace_back(key);
        }
    }
    tracking_.tell_merges(now_ns);
    if (untimed.keys.empty()) return;
    tracking_.tell_changed(untimed.keys, 0);
    send(untimed);
}

/// Lets the peers date this node's latest reads, however long the report of a merge takes later.
void InvalidationRelay::send_time() {
    for (const NodeId peer : cluster_.tracking_peers.to_tell()) {
        PeerLink* const link = links_.dialled(peer);
        if (link != nullptr && link->version() >= bus_since::kWritten &&
            link->socket->backlog_bytes() < kMaxQueuedForInvalidations)
            append_message(links_.frame_of(*link), WrittenMessage{WrittenEvent::merge, exact_now_ns()});
    }
}

void InvalidationRelay::on_written(NodeId peer, const WrittenMessage& message) {
    const int64_t now_ns = exact_now_ns();
    MergeFilter& filter = tracking_.merge_filter();
    filter.note_peer_time(peer, message.time_ns, now_ns);
    if (message.event == WrittenEvent::merge) {
        note_topology();
        for (const std::string_view key : message.keys)
            filter.add({std::string(key), peer, false, message.read_ns, message.time_ns, now_ns});
    } else if (message.event == WrittenEvent::to_relay) {
        const auto executor = std::ranges::find(clients_, message.client,
                                                [](const ClientCore* each) { return each->state->id; });
        report_relayed(message,
                       executor != clients_.end() ? (*executor)->cluster.request.sender : CommandSender{});
    } else {
        note_write(peer, message, message.client);
        tracking_.tell_changed(message.keys, message.client);
    }
    tracking_.tell_merges(now_ns);
}

void InvalidationRelay::note_write(NodeId reporter, const WrittenMessage& message, uint64_t own_client) {
    if (!tracking_.any()) return;
    note_topology();
    const MergeFilter::Write write{.reporter = reporter,
                                   .no_loop_client = tracking_.has_no_loop(own_client) ? own_client : 0,
                                   .is_relayed = message.event == WrittenEvent::from_relay,
                                   .reported_ns = message.time_ns,
                                   .arrived_ns = exact_now_ns()};
    if (write.no_loop_client != 0) note_unanswered_writes();
    for (const std::string_view key : message.keys) tracking_.merge_filter().note_write(key, write);
}

bool InvalidationRelay::note_topology() {
    return tracking_.merge_filter().note_topology(cluster_.topology_version(), clock_.now_ns());
}

/// The loop's cached time may lie before a read that the caller has to follow.
int64_t InvalidationRelay::exact_now_ns() const {
    LoopClock fresh = clock_;
    fresh.advance();
    return fresh.now_ns();
}

void InvalidationRelay::note_unanswered_writes() {
    const ClusterCounters& counters = cluster_.counters;
    tracking_.merge_filter().note_unanswered(counters.in_doubt + counters.writes_finished, clock_.now_ns());
}

void InvalidationRelay::maintain_merge_filter() {
    note_topology();
    note_unanswered_writes();
    // Reads that wait for a suspect are sent elsewhere, while the writes before them may still be reported.
    const auto topology = cluster_.topology();
    for (const Peer& peer : topology->peers)
        if (peer.liveness == Liveness::suspect && links_.dialled(peer.id) != nullptr)
            tracking_.merge_filter().suspend(clock_.now_ns());
    tracking_.tell_merges(clock_.now_ns());
    tracking_.merge_filter().forget_old(clock_.now_ns());
}

/// The sender's node gets the report on the link of the reply, so that it arrives before the client goes on.
void InvalidationRelay::send(const WrittenMessage& message, uint64_t came_by) {
    size_t bytes = 0;
    for (const std::string_view key : message.keys) bytes += key.size() + sizeof(uint32_t);
    PeerLink* const back = links_.find(came_by);
    for (const NodeId peer : cluster_.tracking_peers.to_tell()) {
        const bool has_sent_it =
            back != nullptr && back->peer == peer && back->version() >= bus_since::kWritten;
        PeerLink* const link = has_sent_it ? back : links_.dialled(peer);
        if (link == nullptr || link->socket->backlog_bytes() >= kMaxQueuedForInvalidations ||
            bytes >= kMaxInvalidationBytes)
            cluster_.tracking_peers.missed(peer);
        else if (has_sent_it ||
                 (message.event == WrittenEvent::merge && link->version() >= bus_since::kWritten))
            append_message(links_.frame_of(*link), message);
        else
            append_message(links_.frame_of(*link), ChangedMessage{message.keys});
    }
}

bool InvalidationRelay::on_message(PeerLink& link, const BusFrameReader::Message& message) {
    if (message.kind == BusKind::tracking) {
        const auto subscription = decode_fixed<TrackingMessage>(message.body);
        if (!subscription) return false;
        const uint64_t since = cluster_.tracking_peers.asked(link.peer, subscription->wants, clock_.now_ms());
        if (subscription->wants) append_message(links_.frame_of(link), TellingMessage{since});
    } else if (message.kind == BusKind::telling) {
        const auto answer = decode_fixed<TellingMessage>(message.body);
        if (!answer) return false;
        // No reply has waited for an older peer, so a client may have missed its writes.
        const bool was_awaited = link.version() >= bus_since::kSubscribers;
        if (!cluster_.tracking_peers.goes_on(link.peer, answer->since, clock_.now_ms(), was_awaited))
            tracking_.invalidate_all();
    } else if (message.kind == BusKind::written) {
        const auto written = decode_written(message.body);
        if (!written) return false;
        on_written(link.peer, *written);
    } else {
        const auto changed = decode_changed(message.body);
        if (!changed) return false;
        note_write(link.peer, {.keys = changed->keys}, 0);
        tracking_.tell_changed(changed->keys, 0);
    }
    return true;
}

}  // namespace torc
