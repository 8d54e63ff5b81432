#include "node/local/pubsub/peer_messages.h"

#include <set>

#include "base/io/log.h"
#include "node/local/clients/client_registry.h"
#include "node/local/pubsub/channel_table.h"

namespace torc {

void PeerMessages::deliver(NodeId peer, const MessageBatch& batch, int64_t now_ns) {
    const std::lock_guard guard(mutex_);
    // What the peer has kept from before this node's start was meant for an earlier run, which may have
    // delivered it.
    const int64_t number_at_start = batch.sent_ns - (now_ns - started_ns_) - 1;
    int64_t& last = last_numbers_.try_emplace({peer, batch.actor}, number_at_start).first->second;
    if (batch.gap && batch.gap->last_number > last) {
        last = batch.gap->last_number;
        disconnect_subscribers(peer, *batch.gap);
    }
    for (const auto& [number, message] : batch.entries) {
        if (number <= last) continue;
        last = number;
        deliver(peer, message);
    }
}

void PeerMessages::deliver(NodeId peer, const PublishMessage& message) {
    if (message.is_event) return channels_.publish_event_of(peer, message.channel, message.text);
    channels_.publish(message.to_shard_channel ? ChannelKind::shard : ChannelKind::channel, message.channel,
                      message.text);
}

void PeerMessages::disconnect_subscribers(NodeId source, const MessageBatch::Gap& gap) {
    std::set<uint64_t> ids;
    if (gap.channels.empty()) channels_.collect_all_subscribers(ids);
    for (const auto& [is_shard_channel, name] : gap.channels)
        channels_.collect_receivers(is_shard_channel ? ChannelKind::shard : ChannelKind::channel, name, ids);
    size_t closed = 0;
    for (const uint64_t id : ids) closed += clients_.kill(id) ? 1 : 0;
    if (closed == 0) return;
    log_warning(
        "Closing the connections of {} subscribers that have missed messages: node {} had to give them "
        "up, because it or this node was out of reach or too slow",
        closed, node_name(source));
}

}  // namespace torc
