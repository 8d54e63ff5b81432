// Sends the questions of this node's state transfers to the leaders, and puts the pieces of their answers
// together. A question is sent again until it's answered or cancelled, so a broken link costs no transfer.
// Questions for keys and pages wait for `transfer-rate`.
//
// Thread rule: the driver's thread.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>

#include "node/linearizable/state_transfer/transfer_context.h"
#include "node/linearizable/state_transfer/transfer_messages.h"

namespace torc {

class TransferClient {
  public:
    using OnAnswer = std::function<void(const LeaderState& leader, std::string answer)>;
    struct Question {
        uint64_t channel = 0;  // from new_channel(); one question at a time on each
        GroupId group = 0;
        Term term;
        std::string bytes;
        bool is_paced = false;  // its answer counts against `transfer-rate`
    };

    explicit TransferClient(const TransferContext& context);

    uint64_t new_channel() { return next_number_++; }
    /// `on_answer` is called later, unless the group's questions are cancelled first.
    void ask(Question question, OnAnswer on_answer);
    void cancel(GroupId group);

    void on_reply(NodeId from, const TransferReply& reply);
    void on_peer_lost(NodeId peer);
    void on_timer();

  private:
    struct Pending {
        Question question;
        OnAnswer on_answer;
        uint64_t sequence = 0;
        std::string answer = {};  // the pieces so far
        int64_t send_at_ms = 0;
        int64_t timeout_ms = 0;  // how long the next request waits for its reply
    };

    void send(Pending& pending);
    void send_paced();

    const TransferContext& context_;
    uint64_t next_number_;
    std::map<uint64_t, Pending> pending_;  // by channel
    std::deque<uint64_t> paced_;           // channels whose question waits for the rate, oldest first
    TransferRate rate_;
};

}  // namespace torc
