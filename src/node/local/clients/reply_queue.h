// Replies that can't be written yet because an earlier one of the same connection waits for other nodes.
// While nothing waits the queue is empty and replies go straight into the output.
//
// A ticket stands for the one reply that somebody else will complete: an operation at other nodes, or its
// deadline. It may outlive the connection; then completing it does nothing. All on the connection's thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "cluster/wire/node_id.h"
#include "node/local/clients/forwarded_command.h"

namespace torc {

struct ClientCore;

class ReplyQueue : public std::enable_shared_from_this<ReplyQueue> {
  public:
    explicit ReplyQueue(ClientCore& client) : client_(&client) {}

    bool empty() const { return size_ == 0; }
    size_t size() const { return size_; }
    size_t bytes() const { return bytes_; }
    /// So much is to come that the connection's next command waits.
    bool full() const { return size_ >= kMost || bytes_ > kMostBytes; }
    static constexpr size_t kMost = 4096;
    static constexpr size_t kMostBytes = 32u << 20;
    /// A place for a reply to come. `bytes`: kept for whoever completes it with what is there. `muted`: the
    /// client doesn't want it, whatever it will be (CLIENT REPLY).
    uint64_t push_pending(std::string_view bytes, Lsn seen, Lsn own, bool muted = false);
    void push_ready(std::string bytes, Lsn seen, Lsn own, uint32_t replies);
    /// With the bytes it was pushed with; so many, one behind the other.
    void complete(uint64_t number, uint32_t count = 1);
    void complete(uint64_t number, std::string_view bytes);
    /// Keeps a reply in the queue until release(), even once it is complete. It may be the next one to be pushed.
    void hold(uint64_t number) { held_.push_back(number); }
    void release(uint64_t number);
    bool is_first(uint64_t number) const { return number == first_ && !empty(); }
    /// Of the next one that is pushed.
    uint64_t next_number() const { return first_ + size_; }

    /// The command that is being routed weighs so many bytes, for as long as its reply is pending.
    void expect_load(size_t bytes) { next_load_ = bytes; }
    /// The command has run, and weighs at least so much because of its changes or the cells that it has read.
    void raise_load(size_t bytes) { next_load_ = std::max(next_load_, bytes); }
    /// The weight of the commands whose replies are pending.
    size_t load() const { return load_; }
    /// Records the node that the command of a pending reply was forwarded to.
    void note_sent_to(uint64_t number, NodeId node) { slot_of(number).sent_to = node; }
    /// The first reply from `from` on and before `end` that is still to come, or `end`. It skips the commands
    /// that were sent to `except`, unless that is 0.
    uint64_t first_unanswered(uint64_t from, uint64_t end, NodeId except) const;
    /// Wakes the connection when that reply has come.
    void wake_at(uint64_t number) { awaited_ = number; }

    /// Those from this one on were pushed before their changes had an LSN (shared_frame.h).
    void logged_from(uint64_t number, Lsn lsn);
    /// The next reply that leaves the queue goes to `to` instead of the output. Null cancels that.
    void divert_next(std::string* to) { diverted_ = to; }
    /// Keeps the command for account_reply(). Returns false if no such reply is in the queue.
    bool attach(uint64_t number, std::unique_ptr<ForwardedCommand> command);
    /// Returns null unless that reply is still to come, and has a command.
    ForwardedCommand* attached(uint64_t number);
    /// The connection dies.
    void detach();
    ClientCore* client() const { return client_; }

  private:
    struct Slot {
        bool ready = false;
        bool muted = false;
        uint32_t replies = 1;
        Lsn seen = 0, own = 0;
        size_t load = 0;     // while it is pending
        NodeId sent_to = 0;  // 0: the command has run here, is split, or hasn't been sent
        std::string bytes;
        std::unique_ptr<ForwardedCommand> command;
    };
    Slot& slot_of(uint64_t number) { return ring_[number & (ring_.size() - 1)]; }
    const Slot& slot_of(uint64_t number) const { return ring_[number & (ring_.size() - 1)]; }
    Slot& push(size_t bytes, Lsn seen, Lsn own);
    void grow();
    Slot* at(uint64_t number);
    void set_ready(Slot& slot, uint64_t number);
    bool may_leave(uint64_t number) const;
    void drain();

    ClientCore* client_;
    std::string* diverted_ = nullptr;
    std::vector<uint64_t> held_;
    std::vector<Slot> ring_;  // a power of two of them, or none; those that aren't in use have no bytes
    size_t size_ = 0;         // slots in use
    size_t bytes_ = 0;    // in them
    uint64_t first_ = 1;  // number of the first one; 0 is none
    size_t load_ = 0, next_load_ = 0;
    uint64_t awaited_ = 0;
};

class ReplyTicket {
  public:
    ReplyTicket() = default;
    ReplyTicket(std::shared_ptr<ReplyQueue> queue, uint64_t number)
        : queue_(std::move(queue)), number_(number) {}

    void complete() const { queue_->complete(number_); }
    void complete(std::string_view bytes) const { queue_->complete(number_, bytes); }
    void release() const { queue_->release(number_); }
    /// `text` without the leading '-'.
    void fail(std::string_view text) const;
    uint64_t number() const { return number_; }
    /// Null when the connection is gone.
    ClientCore* client() const { return queue_ == nullptr ? nullptr : queue_->client(); }

  private:
    std::shared_ptr<ReplyQueue> queue_;
    uint64_t number_ = 0;
};

/// Moves the running command's reply, which begins at `mark`, from the output into the client's queue. It
/// leaves when the returned number is completed. `seen` and `own` are those of ReplyQueue::push_pending().
uint64_t hold_reply(ClientCore& client, size_t mark, Lsn seen = 0, Lsn own = 0);

}  // namespace torc
