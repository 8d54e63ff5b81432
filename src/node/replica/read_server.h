// Serves a peer's reads of this node's copies: digests, whole cells, and the pieces of large collections.
// Digests of keys in memory are answered directly. Other reads go to an executor or a background thread.
// It also notes the reads that a peer has served from its own copy, for eviction.
//
// Thread rule: the worker's thread.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "node/peers/peer_layer.h"
#include "node/replica/logged_answers.h"
#include "node/replica/peer_request.h"

namespace torc {

class ReadServer {
  public:
    ReadServer(PeerLayer& peers, LoggedAnswers& answers) : peers_(peers), answers_(answers) {}

    /// `hashed` is ArrivedMessage::key.
    void serve(const Sender& from, const ReadMessage& message, const KeyRef& hashed);
    void note_use(PeerLink& link, const UsedMessage& message, const KeyRef& hashed);

  private:
    /// Sends the ReadReply for one request.
    struct Answer {
        PeerLayer& peers;
        LinkNumber link;
        uint64_t op;
        bool has_cells;  // else a digest
        /// Refuses without `bytes`, or if they don't fit a frame.
        void send(std::optional<std::string_view> bytes) const;
    };

    bool serve_digest_directly(PeerLink& link, const KeyRef& first, const ReadMessage& message);
    void serve_in_background(const ReadMessage& message, const Answer& answer);

    PeerLayer& peers_;
    LoggedAnswers& answers_;
    std::vector<uint64_t> digests_;  // scratch
};

}  // namespace torc
