// The part of a worker that a connection needs for its output. WorkerCore derives from it.
//
// Thread rule: `now_ms`, `dirty` and `load` belong to the worker's thread. The references may be used from
// any.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "commands/channels.h"

namespace torc {

class ClientMemory;
class Store;
class WorkerHost;
struct ClientCore;
struct LiveSettings;

/// Learns what the connections of one worker subscribe to, on that worker's thread.
class SubscriptionObserver {
  public:
    virtual ~SubscriptionObserver() = default;

    /// `added` is 1 or -1.
    virtual void on_subscription(const ClientCore& client, ChannelKind kind, std::string_view name,
                                 int added) = 0;
    /// The connection has turned CLIENT TRACKING on.
    virtual void on_tracking(const ClientCore& client) = 0;
};

struct ClientThread {
    WorkerHost& host;
    Store& store;
    const LiveSettings& live;
    ClientMemory& client_memory;

    int64_t now_ms = 0;                   // as of the start of this loop iteration
    std::vector<ClientCore*> dirty = {};  // have output, or changed what they wait for

    size_t load = 0;  // the sum of its connections' ReplyQueue::load()

    SubscriptionObserver* subscriptions = nullptr;  // null on a single server
};

}  // namespace torc
