// Serves what peers ask of this node. It decodes each request and hands it to the class for its kind:
//
//   merge, patch, reap     SuccessorMerger, MergeServer, DirectMerger
//   read                   ReadServer
//   forward, session_end   ForwardServer, PeerSessions
//   sync                   LoggedAnswers
//   exchange               ShardSync
//
// Thread rule: the worker's thread.
#pragma once

#include <span>

#include "node/replica/forward_server.h"
#include "node/replica/merge_server.h"
#include "node/replica/read_server.h"
#include "node/replica/successor_merger.h"

namespace torc {

class ShardSync;

class ReplicaServer {
  public:
    ReplicaServer(PeerLayer& peers, ShardSync& sync, const MakeExecutor& make_executor,
                  const RenamedCommands& renamed);

    /// Hashes the messages' first keys and prefetches their records side by side, as for a client's pipeline.
    /// It fills in ArrivedMessage, and must be called before the messages are served.
    void prefetch(std::span<ArrivedMessage> messages) const;
    /// Serves the leading messages that are writes with deltas, if it can, and returns their number.
    size_t serve_deltas(const Sender& from, std::span<const ArrivedMessage> messages) {
        if (!messages.front().has_deltas) return 0;
        const size_t served = direct_.merge_deltas(from, messages);
        for (const ArrivedMessage& arrived : messages.first(served))
            pass_receipt(from.link.peer, decode_merge(arrived.message.body)->receipt, arrived.message.body);
        return served;
    }
    /// Takes one of the kinds above. Returns false if the message is malformed.
    bool serve(const Sender& from, const ArrivedMessage& arrived);

    LoggedAnswers& answers() { return answers_; }
    const LoggedAnswers& answers() const { return answers_; }
    PeerSessions& sessions() { return sessions_; }

  private:
    /// Hands the merge to the operation that forwarded its write, if that is this node's.
    void pass_receipt(NodeId from, std::string_view receipt_bytes, std::string_view merge);
    void serve_exchange(PeerLink& link, const ExchangeMessage& message);

    PeerLayer& peers_;
    ShardSync& sync_;
    LoggedAnswers answers_;
    MergeAcks acks_;
    SuccessorMerger successors_;
    DirectMerger direct_;
    MergeServer merges_;
    ReadServer reads_;
    PeerSessions sessions_;
    ForwardServer forwards_;
    ForwardMessage forward_;  // scratch: keeps its vectors' memory
};

}  // namespace torc
