// Carries the messages between origins and leaders. A node that is both sends them to itself, so that its own
// clients are resent and unblocked by the same code as those of other nodes.
//
// Thread rule: the worker's thread.
#pragma once

#include <cstddef>
#include <string>
#include <utility>

#include "node/peers/peer_links.h"

namespace torc {

/// Stands for the link from a worker to itself.
inline constexpr LinkNumber kLoopbackLink = 0;

class LeaderLinks {
  public:
    explicit LeaderLinks(PeerLinks& links) : links_(links) {}

    /// The frame to append messages to. Null if the link is gone.
    std::string* frame_of(LinkNumber link) {
        if (link != kLoopbackLink) return links_.frame_of(link);
        if (loopback_.empty()) append_frame_head(loopback_, {});
        return &loopback_;
    }
    bool is_too_large(LinkNumber number, size_t bytes) const {
        if (__builtin_expect(bytes <= kOneFrameLimits.message_bytes(), 1)) return false;
        const PeerLink* const link = links_.find(number);
        return bytes > (link == nullptr ? kSizeLimits : size_limits_of(link->version())).message_bytes();
    }
    /// False if a reply of this size must wait, because the link would be reset for its unsent bytes.
    bool takes(LinkNumber number, size_t bytes) const {
        if (__builtin_expect(bytes <= kUnpacedBytes, 1)) return true;
        const PeerLink* const link = links_.find(number);
        const size_t unsent = link == nullptr ? 0 : link->socket->queued_bytes() + link->frame.size();
        return unsent <= kDrainedBytes || unsent + bytes <= kMaxPacedBytes;
    }

    bool has_loopback_frame() const { return !loopback_.empty(); }
    /// Moves the frame that this worker has sent to itself into `frame`.
    void take_loopback_frame(std::string& frame) {
        frame.clear();
        std::swap(frame, loopback_);
    }

  private:
    static constexpr size_t kUnpacedBytes = size_t{4} << 10;
    static constexpr size_t kDrainedBytes = size_t{512} << 10;
    static constexpr size_t kMaxPacedBytes = size_t{32} << 20;

    PeerLinks& links_;
    std::string loopback_;
};

}  // namespace torc
