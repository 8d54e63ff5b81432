#include "node/local/pubsub/channel_table.h"

#include <algorithm>
#include <mutex>
#include <optional>
#include <ranges>
#include <utility>

#include "base/buffer.h"
#include "base/text/glob.h"
#include "commands/client_state.h"
#include "commands/cluster/port_view.h"
#include "node/local/clients/client_core.h"
#include "node/local/clients/client_registry.h"
#include "node/local/clients/inbox.h"
#include "resp/reply.h"

namespace torc {

/// Encodes a message for RESP2 or RESP3 when the first subscriber needs that form.
class ChannelTable::Message {
  public:
    /// `kind` and `name` are those of the subscription.
    Message(ChannelKind kind, std::string_view name, std::string_view channel, std::string_view text)
        : kind_(kind), name_(name), channel_(channel), text_(text) {}

    void send(const Listener& to) const {
        to.inbox->post(encoded(to.client->protocol.load(std::memory_order_relaxed)));
    }

  private:
    static constexpr std::string_view kWords[kChannelKinds] = {"message", "pmessage", "smessage"};

    std::string_view encoded(int protocol) const {
        std::optional<Buffer>& bytes = protocol == 3 ? resp3_ : resp2_;
        if (!bytes) {
            bytes.emplace();
            ReplyWriter writer(*bytes, protocol);
            writer.push(kind_ == ChannelKind::pattern ? 4 : 3);
            writer.bulk(kWords[static_cast<size_t>(kind_)]);
            if (kind_ == ChannelKind::pattern) writer.bulk(name_);
            writer.bulk(channel_);
            writer.bulk(text_);
        }
        return bytes->view();
    }

    ChannelKind kind_;
    std::string_view name_, channel_, text_;
    mutable std::optional<Buffer> resp2_, resp3_;
};

void ChannelTable::report(const ClientState& client, ChannelKind kind, std::string_view name, int added) {
    const ClientCore& core = clients_.core_of(client);
    if (core.thread.subscriptions != nullptr && core.feeder == nullptr)
        core.thread.subscriptions->on_subscription(core, kind, name, added);
}

void ChannelTable::listen(ClientState& client, ChannelKind kind, std::string_view name) {
    auto inbox = clients_.inbox_of(client.id);
    if (inbox == nullptr) return;
    report(client, kind, name, 1);
    std::unique_lock guard(mutex_);
    Table& channels = table(kind);
    auto found = channels.find(name);
    if (found == channels.end()) found = channels.emplace(std::string(name), std::vector<Listener>{}).first;
    found->second.push_back({&client, std::move(inbox)});
    listeners_.fetch_add(1, std::memory_order_relaxed);
    if (!is_one_redis()) mark_new_subscription(kind, name);
}

void ChannelTable::leave(ClientState& client, ChannelKind kind, std::string_view name) {
    report(client, kind, name, -1);
    std::unique_lock guard(mutex_);
    Table& channels = table(kind);
    const auto found = channels.find(name);
    if (found == channels.end()) return;
    std::vector<Listener>& all = found->second;
    const auto listener = std::ranges::find(all, &client, &Listener::client);
    if (listener == all.end()) return;
    all.erase(listener);
    listeners_.fetch_sub(1, std::memory_order_relaxed);
    if (all.empty()) channels.erase(found);
}

void ChannelTable::forget(ClientState& client) {
    for (size_t kind = 0; kind < kChannelKinds; ++kind)
        for (const std::string& name : client.listens_to[kind])
            leave(client, static_cast<ChannelKind>(kind), name);
}

template <class Visit>
void ChannelTable::for_each_match(ChannelKind kind, std::string_view channel, const Visit& visit) const {
    if (listeners_.load(std::memory_order_relaxed) == 0) return;
    const std::shared_lock guard(mutex_);
    if (const auto found = table(kind).find(channel); found != table(kind).end())
        visit(kind, channel, found->second);
    if (kind != ChannelKind::channel) return;
    for (const auto& [pattern, all] : table(ChannelKind::pattern))
        if (glob_matches(pattern, channel)) visit(ChannelKind::pattern, pattern, all);
}

size_t ChannelTable::publish(ChannelKind kind, std::string_view channel, std::string_view message) {
    size_t count = 0;
    for_each_match(kind, channel, [&](ChannelKind matched, std::string_view name, const auto& all) {
        const Message encoded(matched, name, channel, message);
        for (const Listener& listener : all) encoded.send(listener);
        count += all.size();
    });
    return count;
}

void ChannelTable::publish_event_of(NodeId peer, std::string_view channel, std::string_view message) {
    const auto deliver = [&](ChannelKind kind, std::string_view name, const std::vector<Listener>& all) {
        const Message encoded(kind, name, channel, message);
        // This gives no mark, or a node's restart would make plain clients on the others miss events for
        // good.
        const bool is_on_live_nodes = !is_one_redis() && is_subscribed_on(cluster_.live_owners, kind, name);
        for (const Listener& listener : all) {
            const bool is_on_every_node = is_on_live_nodes || listener.is_on_every_node;
            const bool hears_it_there = listener.client->port_view == PortView::cluster_node ||
                                        (is_on_every_node && is_heard_elsewhere(peer, kind, name));
            if (!hears_it_there) encoded.send(listener);
        }
    };
    for_each_match(ChannelKind::channel, channel, deliver);
}

bool ChannelTable::has_receiver(ChannelKind kind, std::string_view channel) const {
    bool has_own = false;
    for_each_match(kind, channel, [&](ChannelKind, std::string_view, const auto&) { has_own = true; });
    return has_own || remote_.receivers(kind, channel) != 0;
}

void ChannelTable::collect_receivers(ChannelKind kind, std::string_view channel,
                                     std::set<uint64_t>& ids) const {
    for_each_match(kind, channel, [&](ChannelKind, std::string_view, const std::vector<Listener>& all) {
        for (const Listener& listener : all) ids.insert(listener.client->id);
    });
}

void ChannelTable::collect_all_subscribers(std::set<uint64_t>& ids) const {
    const std::shared_lock guard(mutex_);
    for (const Table& by_name : tables_)
        for (const auto& [name, all] : by_name)
            for (const Listener& listener : all) ids.insert(listener.client->id);
}

/// For a client that has subscribed on every node. Where it lacks a connection to the event's source, as
/// after a join or a restart, its node with the lowest id delivers the event.
bool ChannelTable::is_heard_elsewhere(NodeId source, ChannelKind kind, std::string_view name) const {
    const auto delivers = [&](NodeId peer) {
        return peer < cluster_.self && remote_.has_subscriber(peer, kind, name);
    };
    return remote_.may_have_subscriber(source, kind, name) ||
           (!is_one_redis() && std::ranges::any_of(cluster_.live_peers, delivers));
}

bool ChannelTable::counts_all_nodes(const ClientState& asker) const {
    return is_one_redis() && asker.port_view != PortView::cluster_node;
}

size_t ChannelTable::remote_receivers(const ClientState& asker, ChannelKind kind,
                                      std::string_view channel) const {
    return counts_all_nodes(asker) ? remote_.receivers(kind, channel) : 0;
}

size_t ChannelTable::receivers(const ClientState& asker, ChannelKind kind, std::string_view channel) const {
    size_t count = remote_receivers(asker, kind, channel);
    for_each_match(kind, channel,
                   [&](ChannelKind, std::string_view, const auto& all) { count += all.size(); });
    return count;
}

std::string ChannelTable::take_own(ClientState& client) {
    const auto inbox = clients_.inbox_of(client.id);
    return inbox == nullptr ? std::string() : inbox->take();
}

std::vector<std::string> ChannelTable::names(const ClientState& asker, ChannelKind kind,
                                             std::string_view matching) const {
    std::shared_lock guard(mutex_);
    std::vector<std::string> found;
    if (counts_all_nodes(asker)) found = remote_.names(kind, matching);
    std::erase_if(found, [&](const std::string& name) { return table(kind).contains(name); });
    for (const auto& [name, all] : table(kind))
        if (matching.empty() || glob_matches(matching, name)) found.push_back(name);
    return found;
}

size_t ChannelTable::size(ChannelKind kind) const {
    std::shared_lock guard(mutex_);
    return table(kind).size();
}

size_t ChannelTable::listeners(const ClientState& asker, ChannelKind kind, std::string_view name) const {
    const ClientCore& core = clients_.core_of(asker);
    const std::shared_lock guard(mutex_);
    const auto found = table(kind).find(name);
    const size_t own = found == table(kind).end() ? 0 : found->second.size();
    const bool may_have_old_map = core.feeder == nullptr && asker.id < first_id_after_switch_;
    if (may_have_old_map || expects_own_share(asker, core.thread.live)) return own;
    // Socket.IO adds up the answers of all nodes that ioredis knows, and ioredis sends READONLY to replicas.
    // The primary's answer has these subscribers already.
    if (cluster_.is_replica && asker.port_view == PortView::mixed && asker.readonly) return 0;
    return own + (counts_all_nodes(asker) ? remote_.count(kind, name) : 0);
}

void ChannelTable::follow(const Cluster& cluster) {
    if (const std::shared_lock guard(mutex_); cluster == cluster_) return;
    const std::unique_lock guard(mutex_);
    if (cluster.version < cluster_.version) return;
    cluster_ = cluster;
    remote_.set_live_peers(cluster.live_peers);
    const bool was_one_redis =
        is_one_redis_.exchange(cluster.has_one_coordinator || cluster.has_cluster_port);
    publishes_all_events_.store(is_one_redis() || !cluster.scope_is_node);
    if (!is_one_redis()) return mark_listeners_on(cluster.owners);
    if (was_one_redis) return;
    if (!cluster.has_one_coordinator || !has_cluster_clients() || cluster.live_peers.empty())
        return clear_marks();
    first_id_after_switch_ = clients_.next_id();
    mark_listeners_on(cluster.live_owners);
}

void ChannelTable::apply_remote(NodeId peer, const SubscribersMessage& message) {
    if (message.has_cluster_clients) note_cluster_client();
    remote_.apply(peer, message);
    const std::unique_lock guard(mutex_);
    if (is_one_redis()) return;
    for (const SubscribersMessage::Entry& entry : message.entries)
        if (entry.added > 0) mark_new_subscription(static_cast<ChannelKind>(entry.kind), entry.name);
}

bool ChannelTable::is_subscribed_on(std::span<const NodeId> peers, ChannelKind kind,
                                    std::string_view name) const {
    const auto has_subscriber = [&](NodeId peer) { return remote_.has_subscriber(peer, kind, name); };
    return !peers.empty() && std::ranges::all_of(peers, has_subscriber);
}

/// The marked listeners of a name are always its oldest ones.
void ChannelTable::mark_if_on(std::span<const NodeId> peers, ChannelKind kind, std::string_view name) {
    const auto found = table(kind).find(name);
    if (found == table(kind).end() || !is_subscribed_on(peers, kind, name)) return;
    for (Listener& listener : found->second | std::views::reverse)
        if (std::exchange(listener.is_on_every_node, true)) break;
}

/// A cluster client can subscribe only on the nodes that are up, and may never add the others.
void ChannelTable::mark_new_subscription(ChannelKind kind, std::string_view name) {
    mark_if_on(has_cluster_clients() ? cluster_.live_owners : cluster_.owners, kind, name);
}

void ChannelTable::mark_listeners_on(std::span<const NodeId> peers) {
    for (const ChannelKind kind : {ChannelKind::channel, ChannelKind::pattern})
        for (const auto& [name, all] : table(kind)) mark_if_on(peers, kind, name);
}

void ChannelTable::clear_marks() {
    for (Table& by_name : tables_)
        for (auto& [name, all] : by_name)
            for (Listener& listener : all) listener.is_on_every_node = false;
}

}  // namespace torc
