// The leader's side of state transfers. It answers only while it leads in the term that a request names, and
// checks that again after reading: a node that has been deposed may already hold another leader's changes.
//
// Between requests it keeps only what saves work: the listing of a slot that takes several answers, and an
// answer that takes several pieces.
//
// Thread rule: the driver's thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "node/linearizable/state_transfer/copy_reader.h"
#include "node/linearizable/state_transfer/transfer_context.h"
#include "node/linearizable/state_transfer/transfer_messages.h"

namespace torc {

class TransferServer {
  public:
    explicit TransferServer(const TransferContext& context) : context_(context) {}

    void on_request(const PeerLink& link, const TransferRequest& request);
    void on_timer();

  private:
    using ChannelKey = std::pair<NodeId, uint64_t>;
    struct Channel {
        ChannelKey key;
        TransferRequest request;  // the last one, without its question
        LinkNumber link = 0;
        int64_t used_ms = 0;
        bool is_reading = false;
        std::optional<CopyReader> reader;
        std::string answer;  // kept until its last piece is sent
        TransferReply reply;
    };

    /// Nothing unless this node leads in the request's term.
    std::optional<LeaderState> leader_state(const TransferRequest& request, NodeId follower) const;
    bool lacks_majority(const Group& group, GroupId id, NodeId follower) const;
    Result<std::string> read_entries(GroupId group, std::string_view question) const;
    void read_in_background(const std::shared_ptr<Channel>& channel, std::string_view question);
    void on_damaged_key(const std::string& name) const;
    void answer(Channel& channel, Result<std::string> answer);
    void send_piece(Channel& channel, uint64_t offset);
    void refuse(LinkNumber link, const TransferRequest& request) const;

    const TransferContext& context_;
    std::map<ChannelKey, std::shared_ptr<Channel>> channels_;
};

}  // namespace torc
