// Runs the commands that other nodes forward to this one (node/routing/forwarder.h), in their clients'
// sessions. From there a command takes the way of any client's: it is routed, runs, and is replicated.
//
// The client's node has checked its permissions. A request that this node shouldn't run is answered with
// `later`, `elsewhere` or `too_late`, which all mean that it did not run.
//
// Thread rule: the worker's thread.
#pragma once

#include <cstdint>
#include <string_view>

#include "node/peers/peer_layer.h"
#include "node/replica/peer_request.h"
#include "node/replica/peer_sessions.h"

namespace torc {

class RenamedCommands;

class ForwardServer {
  public:
    ForwardServer(PeerLayer& peers, PeerSessions& sessions, const RenamedCommands& renamed)
        : peers_(peers), sessions_(sessions), renamed_(renamed) {}

    /// If the message has a neighbour, its shard may stay locked for that one, and they share a log frame.
    void serve(PeerLink& link, const ForwardMessage& message, const ArrivedMessage& arrived);

  private:
    void run(PeerLink& link, const ForwardMessage& message, const ArrivedMessage& arrived);
    BusStatus admit(const PeerLink& link, const ForwardMessage& message, const KeyRef& hashed);
    std::string_view removed_command(const ForwardMessage& message) const;
    BusExecutor::Sink reply_sink(LinkNumber link, const ForwardMessage& message, const KeyRef& hashed);
    void answer(LinkNumber link, uint64_t op, BusStatus status, std::string_view reply = {});

    PeerLayer& peers_;
    PeerSessions& sessions_;
    const RenamedCommands& renamed_;
    uint64_t last_session_ = 0;
};

}  // namespace torc
