// The commands of one connection that wait for earlier replies, while the connection goes on
// (docs/internals/pipelines.md). Each has its place in the ReplyQueue, and is ready to be
// forwarded. They leave in their order.
//
//   HSET a    sent
//   ZADD i    held until HSET a is answered
//   HSET b    sent, unless a held command has its path: then it is held behind that one
//   ZADD i    held until both HSETs are answered, and then sent right behind the first ZADD
//
// A connection that is killed drops its held commands, as it does its unread input.
//
// Thread rule: the connection's thread.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>

#include "node/local/clients/pipeline_order.h"
#include "node/local/clients/reply_queue.h"
#include "node/local/pubsub/held_messages.h"
#include "node/routing/forwarded_request.h"

namespace torc {

class HoldQueue {
  public:
    /// A longer queue stops the connection. After a failover its commands may have to go one at a time.
    static constexpr size_t kMaxCommands = 256;

    /// Stands for the target of messages. One may follow another at once, but not a write that is unanswered.
    static constexpr NodeId kSubscribers = ~NodeId{0};

    struct Command {
        ForwardedRequest request;
        uint64_t reply = 0;                    // its number in the ReplyQueue
        NodeId node = 0;                       // its target when it was held, or kSubscribers
        std::shared_ptr<void> mark = nullptr;  // kept until it has its reply

        bool is_message() const { return node == kSubscribers; }
    };

    /// `topology` is the version by which the commands' paths are known.
    explicit HoldQueue(uint64_t topology) : topology_(topology) {}

    uint64_t topology() const { return topology_; }
    bool empty() const { return entries_.empty(); }
    bool is_full() const { return entries_.size() >= kMaxCommands; }
    bool has_messages() const { return messages_ != 0; }
    bool has_only_messages() const { return messages_ == entries_.size(); }
    /// True if a command on keys waits to be sent to that node.
    bool has_path(NodeId node) const;

    /// Call it for each command that is admitted while the queue exists, whether it is held or not.
    void note_step(const PipelineStep& step, uint64_t reply);
    /// Call it when a write passes the queue, which must have messages. They then count as held on this node.
    void note_passed_messages(HeldMessages& all);
    /// Appends the command of the last step.
    void push(Command command);

    const Command& front() const { return entries_.front().command; }
    /// The reply that front() still waits for, or nothing. `node` is its target now, or 0 if it may overtake
    /// the commands that were sent there. With `is_strict` it waits for all earlier commands.
    std::optional<uint64_t> awaited_reply(const ReplyQueue& replies, NodeId node, bool is_strict);
    Command pop();

  private:
    struct Entry {
        Command command;
        uint64_t follows = 0;  // it must not overtake the commands whose replies have lower numbers
    };

    const uint64_t topology_;
    std::deque<Entry> entries_;
    size_t messages_ = 0;

    /// A *run* is a series of commands that needn't wait for each other.
    PipelineOrder run_;
    uint64_t run_begin_ = 0;
    bool follows_earlier_ = false;  // the last step does

    /// A command for `checked_node_` needn't wait for the replies before `checked_to_`.
    NodeId checked_node_ = 0;
    uint64_t checked_to_ = 0;
};

}  // namespace torc
