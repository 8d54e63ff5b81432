// The messages for subscribers that one peer hasn't acknowledged. They are sent in their order, and again on
// a new link. Those that have to be given up leave a gap, which the peer is told of in their place.
//
//   acknowledged | gap | sent | unsent
//
// Thread rule: one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "bus/message_batch.h"

namespace torc {

/// The backlogs of all peers share it.
struct KeptMessage {
    int64_t number = 0;  // positive
    bool to_shard_channel = false, is_event = false;
    std::string channel, text;
    bool is_lost = false;  // it is sent as a gap

    size_t bytes() const { return sizeof(KeptMessage) + channel.size() + text.size(); }
};

class MessageBacklog {
  public:
    /// Nothing more is sent while this much is unacknowledged, so that messages don't crowd out writes.
    static constexpr size_t kWindowBytes = size_t{8} << 20;
    /// A gap names its channels while they take no more memory than this.
    static constexpr size_t kMaxGapNameBytes = size_t{256} << 10;

    struct Position {
        int64_t number = 0;
        uint64_t bytes = 0;  // sent so far, on all links
    };

    /// The numbers must rise.
    void push(std::shared_ptr<const KeptMessage> message);
    /// Gives up the messages with lower numbers, and then the oldest ones beyond `max_bytes`.
    void trim(int64_t min_number, size_t max_bytes);

    /// True if there is something to send, and the window has room.
    bool may_send() const;
    /// Adds the gap and the next messages to an empty batch, and counts them as sent. The batch is valid
    /// until the next trim() or acknowledge().
    void take(MessageBatch& batch);
    Position sent() const { return sent_; }
    Position acknowledged() const { return acknowledged_; }
    /// `position` is an earlier result of sent().
    void acknowledge(Position position);
    /// For a new link: all that is unacknowledged is sent again.
    void rewind();

    /// True if a message up to this number is unacknowledged, even one that was given up.
    bool awaits_up_to(int64_t number) const;
    bool empty() const { return !awaits_up_to(INT64_MAX); }
    /// True if the gap has too many channels to name.
    bool has_unnamed_gap() const { return gap_.name_bytes > kMaxGapNameBytes; }

  private:
    struct Gap {
        int64_t last_number = 0;                          // 0: there is none
        std::set<std::pair<bool, std::string>> channels;  // true for a shard channel
        size_t name_bytes = 0;
    };

    void add_to_gap(const KeptMessage& message);
    void pop();

    std::deque<std::shared_ptr<const KeptMessage>> messages_;
    size_t bytes_ = 0;       // of messages_
    size_t sent_count_ = 0;  // the first of messages_, on the present link
    Position sent_, acknowledged_;
    Gap gap_;
};

}  // namespace torc
