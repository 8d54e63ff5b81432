// Orders messages that different nodes publish: the later one waits until all live nodes have the earlier
// ones.
//
// - Under one coordinator, PUBLISH sends its message from the client's node, and a script or transaction from
// the
//   coordinator. So a connection waits when it changes between the two. SUBSCRIBE and the like count as
//   PUBLISH.
// - A cross-shard transaction publishes on its executor, and other writes of its keys on their coordinators
//   (transactions/transaction_reply.h).
//
//   client's node --flush, onward--> a node that may have published --flush--> each peer, behind its messages
//                 <--ack------------                                <--ack----
//
// A peer is waited for up to half of `cluster-request-timeout`. Thread rule: the worker's thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <vector>

#include "bus/bus_message.h"
#include "node/peers/peer_layer.h"
#include "node/routing/route_input.h"

namespace torc {

class MessageFlush {
  public:
    using Done = std::function<void()>;

    MessageFlush(WorkerCore& worker, PeerLayer& peers) : worker_(worker), peers_(peers) {}

    /// Returns true if it has paused the client.
    bool holds(const RouteInput& in) {
        return __builtin_expect((in.spec().flags & (kPubsub | kRunsCommands | kRunsQueue)) != 0, 0) &&
               try_hold(in);
    }
    /// See ClusterHooks::flush_messages(). This node may be one of the publishers.
    void flush(const std::vector<NodeId>& publishers, Done done);
    void on_message(PeerLink& link, const FlushMessage& message);
    /// Call it after the messages of committed entries have been published.
    void before_frames() {
        if (__builtin_expect(!requests_.empty(), 0)) serve_requests();
    }

  private:
    bool try_hold(const RouteInput& in);
    /// Calls `done` on this thread when the peers have all that this node has published.
    void flush_own(Done done);
    void serve_requests();
    /// Has these nodes flush their own messages.
    void ask(const std::vector<NodeId>& nodes, Done done);

    WorkerCore& worker_;
    PeerLayer& peers_;
    std::map<uint64_t, Done> flushing_;
    uint64_t last_flush_ = 0;
    std::vector<Done> requests_;  // only on the first worker, which sends all messages
};

}  // namespace torc
