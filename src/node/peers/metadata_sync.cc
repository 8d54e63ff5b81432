#include "node/peers/metadata_sync.h"

#include <string>
#include <utility>
#include <vector>

#include "engine/index/shard_lock.h"
#include "node/local/pubsub/channel_table.h"
#include "node/local/pubsub/tracking_table.h"
#include "node/local/scripting/shared_functions.h"

namespace torc {
namespace {

constexpr int64_t kDigestIntervalMs = 2000;
constexpr int64_t kSubscribeIntervalMs = 1000;
/// When more key names than this changed at once, the peers' clients flush their caches instead.
constexpr size_t kMaxInvalidationBytes = size_t{1} << 20;

bool keeps_up(const PeerLink& link) {
    return link.socket->backlog_bytes() < size_t{32} << 20;
}

void store_in_background(ReplicatedMap& map, WorkerHost& host) {
    if (map.begin_store()) host.run_blocking([&map] { map.store(); });
}

}  // namespace

template <class Message>
void MetadataSync::broadcast(const Message& message) {
    for (const auto& [peer, link] : links_.all_dialled())
        if (link->version() >= Message::kSince && keeps_up(*link))
            append_message(links_.frame_of(*link), message);
}

template <class Message>
void MetadataSync::send_updates(ReplicatedMap& map, bool with_digest) {
    const std::string updates = map.take_updates(with_digest);
    if (with_digest || !updates.empty()) store_in_background(map, host_);
    if (!updates.empty()) broadcast(Message{updates});
}

void MetadataSync::publish(const PublishMessage& message) {
    broadcast(message);
}

void MetadataSync::send_changed_users() {
    const std::string all = tables_.users.all_if_changed(user_changes_sent_);
    if (!all.empty()) broadcast(UsersMessage{all});
}

void MetadataSync::send_changed_functions() {
    // The counter saves comparing all libraries for each call.
    const uint64_t edits = tables_.functions.edits();
    if (std::exchange(function_edits_sent_, edits) == edits) return;
    const std::string all = tables_.functions.all_if_changed(function_changes_sent_);
    if (!all.empty()) broadcast(FunctionsMessage{all});
}

void MetadataSync::on_timer() {
    const bool with_digest = clock_.now_ms() - digests_sent_ms_ >= kDigestIntervalMs;
    if (with_digest) digests_sent_ms_ = clock_.now_ms();
    send_updates<UsersMessage>(tables_.users, with_digest);
    load_functions();
    send_updates<FunctionsMessage>(tables_.functions, with_digest);
    subscribe_to_invalidations();
}

void MetadataSync::subscribe_to_invalidations() {
    const int64_t now_ms = clock_.now_ms();
    const bool has_caching_clients = tables_.tracking.any();
    const bool has_changed = std::exchange(is_subscribed_, has_caching_clients) != has_caching_clients;
    if (!has_changed && now_ms - subscribed_ms_ < kSubscribeIntervalMs) return;
    subscribed_ms_ = now_ms;
    cluster_.tracking_peers.has_clients(has_caching_clients);
    cluster_.tracking_peers.forget_silent(now_ms);
    if (has_caching_clients || has_changed) broadcast(TrackingMessage{has_caching_clients});
}

/// Loads the libraries that came from peers. While a function runs, this waits for the next tick.
void MetadataSync::load_functions() {
    if (!tables_.functions.has_work() || !tables_.function_lock.try_lock()) return;
    tables_.functions.load();
    tables_.function_lock.unlock();
}

void MetadataSync::before_frames() {
    if (tables_.users.take_urgent()) send_updates<UsersMessage>(tables_.users, false);
    if (tables_.functions.take_urgent()) send_updates<FunctionsMessage>(tables_.functions, false);
    if (cluster_.changed_keys.wanted()) send_invalidations();
}

void MetadataSync::send_invalidations() {
    const std::vector<std::string> keys = cluster_.changed_keys.take();
    if (keys.empty()) return;
    const ChangedMessage message{{keys.begin(), keys.end()}};
    tables_.tracking.tell_changed(message.keys);
    size_t bytes = 0;
    for (const std::string_view key : message.keys) bytes += key.size() + 4;
    for (const NodeId peer : cluster_.tracking_peers.to_tell()) {
        PeerLink* const link = links_.dialled(peer);
        if (link != nullptr && keeps_up(*link) && bytes < kMaxInvalidationBytes)
            append_message(links_.frame_of(*link), message);
        else
            cluster_.tracking_peers.missed(peer);
    }
}

bool MetadataSync::on_message(PeerLink& link, const BusFrameReader::Message& message) {
    if (message.kind == BusKind::publish) {
        const auto published = decode_publish(message.body);
        if (!published) return false;
        const ChannelKind kind = published->to_shard_channel ? ChannelKind::shard : ChannelKind::channel;
        tables_.channels.publish(kind, published->channel, published->text);
    } else if (message.kind == BusKind::users) {
        const std::string answer = tables_.users.merge(message.body);
        store_in_background(tables_.users, host_);
        if (!answer.empty()) append_message(links_.frame_of(link), UsersMessage{answer});
    } else if (message.kind == BusKind::functions) {
        const std::string answer = tables_.functions.merge(message.body);
        load_functions();
        store_in_background(tables_.functions, host_);
        if (!answer.empty()) append_message(links_.frame_of(link), FunctionsMessage{answer});
    } else {
        return on_tracking_message(link, message);
    }
    return true;
}

bool MetadataSync::on_tracking_message(PeerLink& link, const BusFrameReader::Message& message) {
    if (message.kind == BusKind::tracking) {
        const auto subscription = decode_tracking(message.body);
        if (!subscription) return false;
        const uint64_t since = cluster_.tracking_peers.asked(link.peer, subscription->wants, clock_.now_ms());
        if (subscription->wants) append_message(links_.frame_of(link), TellingMessage{since});
    } else if (message.kind == BusKind::telling) {
        const auto confirmation = decode_telling(message.body);
        if (!confirmation) return false;
        if (!cluster_.tracking_peers.goes_on(link.peer, confirmation->since))
            tables_.tracking.invalidate_all();
    } else {
        const auto changed = decode_changed(message.body);
        if (!changed) return false;
        tables_.tracking.tell_changed(changed->keys);
    }
    return true;
}

}  // namespace torc
