// Subscriptions and the delivery of messages. A pattern is a glob over channels. Shard channels have a
// namespace of their own.
//
// Thread-safe, but a function that takes a connection must run on that connection's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace torc {

struct ClientState;

enum class ChannelKind : uint8_t { channel, pattern, shard };
inline constexpr size_t kChannelKinds = 3;

class Channels {
  public:
    virtual ~Channels() = default;

    /// Subscribes the connection until leave() or its end. It must not be subscribed to `name` yet.
    virtual void listen(ClientState& client, ChannelKind kind, std::string_view name) = 0;
    virtual void leave(ClientState& client, ChannelKind kind, std::string_view name) = 0;

    /// Returns the number of deliveries, one for each matching subscription. `kind` must not be a pattern.
    virtual size_t publish(ChannelKind kind, std::string_view channel, std::string_view message) = 0;

    /// Takes the connection's undelivered messages, so that they can precede its next reply.
    virtual std::string take_own(ClientState& client) = 0;

    // ---- These include the other nodes' subscribers if the cluster presents itself to `asker` as one Redis.
    /// Returns the number of deliveries that a message would have on those nodes.
    virtual size_t remote_receivers(const ClientState& asker, ChannelKind kind,
                                    std::string_view channel) const = 0;
    /// Returns the subscribed names that match the glob pattern. An empty pattern matches all.
    virtual std::vector<std::string> names(const ClientState& asker, ChannelKind kind,
                                           std::string_view matching) const = 0;
    virtual size_t listeners(const ClientState& asker, ChannelKind kind, std::string_view name) const = 0;
};

}  // namespace torc
