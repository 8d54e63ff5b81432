// The subscriptions of this node's connections. A message is encoded once per protocol version and put into
// each subscriber's inbox, which its own thread sends. A slow subscriber delays no other, and is closed at
// its output limit.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <shared_mutex>
#include <unordered_map>

#include "commands/channels.h"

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
    std::vector<std::string> names(ChannelKind kind, std::string_view matching) const override;
    size_t listeners(ChannelKind kind, std::string_view name) const override;

    /// The number that publish() would return.
    size_t receivers(ChannelKind kind, std::string_view channel) const;
    /// Returns the number of names that have subscribers.
    size_t size(ChannelKind kind) const;
    /// Removes the subscriptions of a connection that closes.
    void forget(ClientState& client);

  private:
    struct Listener {
        ClientState* client;
        std::shared_ptr<Inbox> inbox;
    };
    struct Hash : std::hash<std::string_view> {
        using is_transparent = void;
    };
    using Table = std::unordered_map<std::string, std::vector<Listener>, Hash, std::equal_to<>>;
    class Message;

    Table& table(ChannelKind kind) { return tables_[static_cast<size_t>(kind)]; }
    const Table& table(ChannelKind kind) const { return tables_[static_cast<size_t>(kind)]; }
    static size_t send(const std::vector<Listener>& to, const Message& message);

    ClientRegistry& clients_;
    std::atomic<size_t> listeners_{0};  // of all kinds: publishing to nobody takes no lock
    mutable std::shared_mutex mutex_;
    Table tables_[kChannelKinds];
};

}  // namespace torc
