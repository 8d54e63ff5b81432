#include "node/peers/invalidation_relay.h"

#include <algorithm>
#include <string>

#include "node/local/clients/client_core.h"
#include "node/local/pubsub/tracking_table.h"

namespace torc {
namespace {

constexpr int64_t kRenewTrackingMs = 1000;
/// When more key names than this changed at once, the peers' clients flush their caches instead.
constexpr size_t kMaxInvalidationBytes = size_t{1} << 20;
/// So do the clients of a peer with more unsent bytes.
constexpr size_t kMaxQueuedForInvalidations = size_t{32} << 20;
/// A peer's clock may run faster than ours, so the ages that it reports are shortened by one part in this.
constexpr int64_t kReadAgeDriftDivisor = 256;
/// Flags in WrittenMessage::client. With the first, the receiver has relayed the write, and reports it to
/// all. With the second, the sender does so.
constexpr uint64_t kToRelay = uint64_t{1} << 62, kFromRelay = uint64_t{1} << 61;

}  // namespace

void InvalidationRelay::subscribe(PeerLink& link) {
    if (link.version() >= TrackingMessage::kSince)
        append_message(links_.frame_of(link), TrackingMessage{true});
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
    if (cluster_.tracking_peers.lose(peer)) tracking_.invalidate_all();
    if (relays_.erase(peer) != 0)
        for (const NodeId other : cluster_.tracking_peers.to_tell()) cluster_.tracking_peers.missed(other);
}

/// A subscription only ends by lapsing. A message that ended it could overtake another worker's new one.
void InvalidationRelay::on_timer(int64_t wall_ms) {
    cluster_.changed_keys.on_tick(wall_ms, links_.peer_older_than(WrittenMessage::kSince) != nullptr);
    maintain_own_writes();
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
    ChangedMessage message;
    for (const KeyChange& change : changes)
        if (change.what != KeyChange::What::missed && change.what != KeyChange::What::named)
            message.keys.emplace_back(change.key);
    if (message.keys.empty()) return;
    if (sender.is_relay) return report_relayed(message, sender);
    if (sender.link == 0 && sender.client != 0)
        confirm_own_writes(message.keys, sender.client, cluster_.self);
    send(message, sender);
}

/// Only the node that has relayed a write knows its client. So the report takes the reply's way back.
void InvalidationRelay::report_relayed(const ChangedMessage& message, CommandSender sender) {
    if (PeerLink* const back = sender.is_relay ? links_.find(sender.link) : nullptr) {
        relays_.insert(back->peer);
        return append_message(links_.frame_of(*back), WrittenMessage{sender.client | kToRelay, message.keys});
    }
    const uint64_t own_client = sender.link == 0 ? sender.client : 0;
    if (own_client != 0) confirm_own_writes(message.keys, own_client, 0);
    tracking_.tell_changed(message.keys, own_client);
    send(message, {sender.link, sender.client | kFromRelay});
}

void InvalidationRelay::report_merges() {
    const std::vector<ChangedKeys::Report> reports = cluster_.changed_keys.take();
    const int64_t now_ns = clock_.now_ns();
    ChangedMessage untimed;
    for (const auto& [key, read_ns] : reports) {
        if (read_ns) {
            tracking_.own_writes().add({key, cluster_.self, *read_ns, now_ns});
            send(ChangedMessage{{key}}, {}, std::max<int64_t>(now_ns - *read_ns, 0));
        } else {
            untimed.keys.emplace_back(key);
        }
    }
    tracking_.tell_merges(now_ns);
    if (untimed.keys.empty()) return;
    tracking_.tell_changed(untimed.keys, 0);
    send(untimed, {});
}

void InvalidationRelay::on_written(NodeId peer, const WrittenMessage& message) {
    const int64_t now_ns = clock_.now_ns();
    if (const auto age_ns = message.read_age_ns) {
        // The time in transit makes the read look later than it was, which can only add an invalidation.
        const int64_t read_ns = now_ns - (*age_ns - *age_ns / kReadAgeDriftDivisor);
        for (const std::string_view key : message.keys)
            tracking_.own_writes().add({std::string(key), peer, read_ns, now_ns});
    } else if ((message.client & kToRelay) != 0) {
        const auto executor = std::ranges::find(clients_, message.client & ~kToRelay,
                                                [](const ClientCore* each) { return each->state->id; });
        report_relayed({message.keys},
                       executor != clients_.end() ? (*executor)->cluster.request.sender : CommandSender{});
    } else {
        const uint64_t client = message.client & ~kFromRelay;
        confirm_own_writes(message.keys, client, client == message.client ? peer : 0);
        tracking_.tell_changed(message.keys, client);
    }
    tracking_.tell_merges(now_ns);
}

void InvalidationRelay::confirm_own_writes(std::span<const std::string_view> keys, uint64_t client,
                                           NodeId node) {
    note_unanswered_writes();
    for (const std::string_view key : keys)
        tracking_.own_writes().confirm(key, client, node, clock_.now_ns());
}

void InvalidationRelay::note_unanswered_writes() {
    const ClusterCounters& counters = cluster_.counters;
    tracking_.own_writes().note_unanswered(counters.in_doubt + counters.writes_finished, clock_.now_ns());
}

void InvalidationRelay::maintain_own_writes() {
    note_unanswered_writes();
    // Reads that wait for a suspect are sent elsewhere, while the writes before them may still be reported.
    const auto topology = cluster_.topology();
    for (const Peer& peer : topology->peers)
        if (peer.liveness == Liveness::suspect && links_.dialled(peer.id) != nullptr)
            tracking_.own_writes().suspend(clock_.now_ns());
    tracking_.tell_merges(clock_.now_ns());
    tracking_.own_writes().forget_old(clock_.now_ns());
}

/// The sender's node gets the report on the link of the reply, so that it arrives before the client goes on.
void InvalidationRelay::send(const ChangedMessage& message, CommandSender sender,
                             std::optional<int64_t> read_age_ns) {
    size_t bytes = 0;
    for (const std::string_view key : message.keys) bytes += key.size() + sizeof(uint32_t);
    PeerLink* const back = links_.find(sender.link);
    for (const NodeId peer : cluster_.tracking_peers.to_tell()) {
        const bool has_sent_it =
            back != nullptr && back->peer == peer && back->version() >= WrittenMessage::kSince;
        PeerLink* const link = has_sent_it ? back : links_.dialled(peer);
        if (link == nullptr || link->socket->backlog_bytes() >= kMaxQueuedForInvalidations ||
            bytes >= kMaxInvalidationBytes)
            cluster_.tracking_peers.missed(peer);
        else if (has_sent_it)
            append_message(links_.frame_of(*link), WrittenMessage{sender.client, message.keys});
        else if (read_age_ns && link->version() >= WrittenMessage::kSince)
            append_message(links_.frame_of(*link), WrittenMessage{0, message.keys, read_age_ns});
        else
            append_message(links_.frame_of(*link), message);
    }
}

bool InvalidationRelay::on_message(PeerLink& link, const BusFrameReader::Message& message) {
    if (message.kind == BusKind::tracking) {
        const auto subscription = decode_tracking(message.body);
        if (!subscription) return false;
        const uint64_t since = cluster_.tracking_peers.asked(link.peer, subscription->wants, clock_.now_ms());
        if (subscription->wants) append_message(links_.frame_of(link), TellingMessage{since});
    } else if (message.kind == BusKind::telling) {
        const auto answer = decode_telling(message.body);
        if (!answer) return false;
        // No reply has waited for an older peer, so a client may have missed its writes.
        const bool was_awaited = link.version() >= SubscribersMessage::kSince;
        if (!cluster_.tracking_peers.goes_on(link.peer, answer->since, clock_.now_ms(), was_awaited))
            tracking_.invalidate_all();
    } else if (message.kind == BusKind::written) {
        const auto written = decode_written(message.body);
        if (!written) return false;
        on_written(link.peer, *written);
    } else {
        const auto changed = decode_changed(message.body);
        if (!changed) return false;
        tracking_.tell_changed(changed->keys, 0);
    }
    return true;
}

}  // namespace torc
