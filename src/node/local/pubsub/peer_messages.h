// Delivers the messages and keyspace events that other nodes send (node/peers/message_relay.h), each once. If
// a peer has given up messages that this node lacks, their subscribers are disconnected, so that they know.
//
// Thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <utility>

#include "bus/message_batch.h"
#include "cluster/wire/node_id.h"

namespace torc {

class ChannelTable;
class ClientRegistry;

/// Times are monotonic.
class PeerMessages {
  public:
    PeerMessages(ChannelTable& channels, ClientRegistry& clients, int64_t started_ns)
        : channels_(channels), clients_(clients), started_ns_(started_ns) {}

    void deliver(NodeId peer, const MessageBatch& batch, int64_t now_ns);
    /// For a message without a number, which is never sent twice.
    void deliver(NodeId peer, const PublishMessage& message);
    void disconnect_subscribers(NodeId source, const MessageBatch::Gap& gap);

  private:
    ChannelTable& channels_;
    ClientRegistry& clients_;
    const int64_t started_ns_;
    std::mutex mutex_;
    std::map<std::pair<NodeId, uint64_t>, int64_t> last_numbers_;  // by peer and actor
};

}  // namespace torc
