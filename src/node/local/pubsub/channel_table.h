// The subscriptions of this node's connections. A message is encoded once per protocol version and put into
// each subscriber's inbox, which its own thread sends. A slow subscriber delays no other, and is closed at
// its output limit.
//
// On a cluster the table also decides which connections count the other nodes' subscribers and hear their
// keyspace events (docs/cluster/clients.md).
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <set>
#include <shared_mutex>
#include <span>
#include <unordered_map>

#include "commands/channels.h"
#include "node/local/pubsub/remote_subscribers.h"

namespace torc {

class ClientRegistry;
class Inbox;

class ChannelTable final : public Channels {
  public:
    explicit ChannelTable(ClientRegistry& clients) : clients_(clients) {}

    void listen(ClientState& client, ChannelKind kind, std::string_view name) override;
    void leave(ClientState& client, ChannelKind kind, std::string_view name) override;
    size_t publish(ChannelKind kind, std::string_view channel, std::string_view message) override;
    std::string take_own(ClientState& client) override;
    size_t remote_receivers(const ClientState& asker, ChannelKind kind,
                            std::string_view channel) const override;
    std::vector<std::string> names(const ClientState& asker, ChannelKind kind,
                                   std::string_view matching) const override;
    size_t listeners(const ClientState& asker, ChannelKind kind, std::string_view name) const override;

    /// The reply that PUBLISH would give.
    size_t receivers(const ClientState& asker, ChannelKind kind, std::string_view channel) const;
    /// Returns the number of names that have subscribers on this node.
    size_t size(ChannelKind kind) const;
    /// Removes the subscriptions of a connection that closes.
    void forget(ClientState& client);

    // ---- on a cluster
    struct Cluster {
        uint64_t version = 0;  // of the topology
        NodeId self = 0;
        bool has_one_coordinator = false, has_cluster_port = false, scope_is_node = false;
        bool is_replica = false;  // cluster clients see another node as the only primary
        std::vector<NodeId> live_peers;
        std::vector<NodeId> owners, live_owners;  // the peers that hold keys
        friend bool operator==(const Cluster&, const Cluster&) = default;
    };
    /// Ignores an older version than the last.
    void follow(const Cluster& cluster);
    /// True if the usual port counts the subscribers of all nodes, and all its subscribers get all events.
    bool is_one_redis() const { return is_one_redis_.load(std::memory_order_relaxed); }
    /// True if the usual port publishes the events of all keys, at least to a client that subscribes on
    /// this node alone.
    bool publishes_all_events() const { return publishes_all_events_.load(std::memory_order_relaxed); }
    /// Records that a client has read the slot map, on any node. Until then a switch to one coordinator
    /// takes all clients for plain ones.
    void note_cluster_client() { has_cluster_clients_.store(true); }
    bool has_cluster_clients() const { return has_cluster_clients_.load(); }
    RemoteSubscribers& remote() { return remote_; }
    const RemoteSubscribers& remote() const { return remote_; }
    /// Takes a peer's report of its subscribers.
    void apply_remote(NodeId peer, const SubscribersMessage& message);
    /// Delivers a keyspace event of a command that ran on the peer.
    void publish_event_of(NodeId peer, std::string_view channel, std::string_view message);
    /// True if a message to the channel would reach a subscriber on any live node.
    bool has_receiver(ChannelKind kind, std::string_view channel) const;
    /// Adds the ids of this node's connections that a message to the channel would reach.
    void collect_receivers(ChannelKind kind, std::string_view channel, std::set<uint64_t>& ids) const;
    void collect_all_subscribers(std::set<uint64_t>& ids) const;

  private:
    struct Listener {
        ClientState* client;
        std::shared_ptr<Inbox> inbox;
        /// At some time, all nodes with keys had a subscriber of this name. They may belong to one cluster
        /// client, which must hear each event once. The mark stays while a node restarts or the ring changes.
        bool is_on_every_node = false;
    };
    struct Hash : std::hash<std::string_view> {
        using is_transparent = void;
    };
    using Table = std::unordered_map<std::string, std::vector<Listener>, Hash, std::equal_to<>>;
    class Message;

    Table& table(ChannelKind kind) { return tables_[static_cast<size_t>(kind)]; }
    const Table& table(ChannelKind kind) const { return tables_[static_cast<size_t>(kind)]; }
    /// Calls `visit(kind, name, listeners)` for each name that a message to the channel reaches.
    template <class Visit>
    void for_each_match(ChannelKind kind, std::string_view channel, const Visit& visit) const;
    bool counts_all_nodes(const ClientState& asker) const;
    void report(const ClientState& client, ChannelKind kind, std::string_view name, int added);

    // ---- clients that subscribe on every node. The caller holds the lock, exclusively to change marks.
    bool is_subscribed_on(std::span<const NodeId> peers, ChannelKind kind, std::string_view name) const;
    bool is_heard_elsewhere(NodeId source, ChannelKind kind, std::string_view name) const;
    void mark_if_on(std::span<const NodeId> peers, ChannelKind kind, std::string_view name);
    void mark_new_subscription(ChannelKind kind, std::string_view name);
    void mark_listeners_on(std::span<const NodeId> peers);
    void clear_marks();

    ClientRegistry& clients_;
    std::atomic<size_t> listeners_{0};  // of all kinds: publishing to nobody takes no lock
    mutable std::shared_mutex mutex_;
    Table tables_[kChannelKinds];
    Cluster cluster_;
    /// Connections with lower ids may belong to cluster clients that still take every node for a primary.
    uint64_t first_id_after_switch_ = 0;
    std::atomic<bool> is_one_redis_{false}, publishes_all_events_{false}, has_cluster_clients_{false};
    RemoteSubscribers remote_;
};

}  // namespace torc
