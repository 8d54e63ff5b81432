// Serves what peers ask of this node. It decodes each request and hands it to the class for its kind:
//
//   merge, patch, reap     SuccessorMerger, MergeServer, DirectMerger
//   read                   ReadServer
//   forward, session_end   ForwardServer, PeerSessions
//   sync                   LoggedAnswers
//   exchange               Exchanges
//
// Thread rule: the worker's thread.
#pragma once

#include <optional>
#include <span>

#include "bus/write_receipt.h"
#include "node/replica/forward_server.h"
#include "node/replica/merge_server.h"
#include "node/replica/read_server.h"
#include "node/replica/successor_merger.h"

namespace torc {

class Exchanges;

class ReplicaServer {
  public:
    ReplicaServer(PeerLayer& peers, Exchanges& exchanges, const MakeExecutor& make_executor,
                  const RenamedCommands& renamed);

    /// Hashes the messages' first keys and prefetches their buckets and the first records, as for a client's
    /// pipeline. It fills in ArrivedMessage, and must be called before the messages are served.
    void prefetch(std::span<ArrivedMessage> messages) const;
    /// Prefetches for a later message. Call it before the first of `rest` is served.
    void prefetch_ahead(std::span<const ArrivedMessage> rest) const {
        if (rest.size() > kPrefetchedRecords) prefetch_record(rest[kPrefetchedRecords]);
    }
    /// Serves the leading messages that are writes with deltas, if it can, and returns their number.
    size_t serve_deltas(const Sender& from, std::span<const ArrivedMessage> messages) {
        if (!messages.front().has_deltas) return 0;
        const DirectMerger::Served served = direct_.merge_deltas(from, messages);
        if (served.has_receipts) pass_receipts(from.link.peer, messages.first(served.messages));
        return served.messages;
    }
    /// Takes one of the kinds above. Returns false if the message is malformed.
    bool serve(const Sender& from, const ArrivedMessage& arrived);

    LoggedAnswers& answers() { return answers_; }
    const LoggedAnswers& answers() const { return answers_; }
    PeerSessions& sessions() { return sessions_; }

  private:
    static constexpr size_t kPrefetchedRecords = 4;

    void hash_first_key(ArrivedMessage& arrived, const KeyRef& previous) const;
    void prefetch_record(const ArrivedMessage& arrived) const;
    /// Nothing unless it was this node that forwarded the write.
    std::optional<WriteReceipt> own_receipt(std::string_view bytes) const {
        return origin_of_receipt(bytes) == peers_.cluster.self ? decode_write_receipt(bytes) : std::nullopt;
    }
    /// These hand a merge to the operation that forwarded its write.
    void pass_receipt(NodeId from, const WriteReceipt& receipt, std::string_view merge);
    void pass_receipts(NodeId from, std::span<const ArrivedMessage> merges);
    void serve_exchange(const Sender& from, const ExchangeMessage& message);

    PeerLayer& peers_;
    Exchanges& exchanges_;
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
