// Translates a time of a peer's monotonic clock into the latest time of ours that it can stand for.
//
// Whatever preceded a message has also preceded its arrival. So each later message bounds an event's time,
// and the one with the shortest transit bounds it best. Earlier messages are not used, because the peer's
// clock may have been suspended between such a message and the event.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>

namespace torc {

class PeerClock {
  public:
    /// Takes a message that the peer sent at `sent_ns` of its clock, or later.
    void note_message(int64_t sent_ns, int64_t arrived_ns) {
        const Sample sample{sent_ns, arrived_ns - slowed(sent_ns)};
        const auto next = std::ranges::lower_bound(samples_, sent_ns, {}, &Sample::sent_ns);
        if (next != samples_.end() && next->offset_ns <= sample.offset_ns) return;
        const auto worse =
            std::ranges::lower_bound(samples_.begin(), next, sample.offset_ns, {}, &Sample::offset_ns);
        samples_.insert(samples_.erase(worse, next), sample);
        if (samples_.size() > kMaxSamples) samples_.pop_front();
    }
    /// Returns INT64_MAX if no message has followed that time.
    int64_t latest_local_ns(int64_t peer_ns) const {
        const auto best = std::ranges::lower_bound(samples_, peer_ns, {}, &Sample::sent_ns);
        return best != samples_.end() ? slowed(peer_ns) + best->offset_ns : INT64_MAX;
    }

  private:
    static constexpr size_t kMaxSamples = 1024;
    /// The peer's clock may run faster than ours, by one part in this.
    static constexpr int64_t kDriftDivisor = 256;
    struct Sample {
        int64_t sent_ns = 0, offset_ns = 0;
    };
    static int64_t slowed(int64_t peer_ns) { return peer_ns - peer_ns / kDriftDivisor; }

    std::deque<Sample> samples_;  // ascending in both fields
};

}  // namespace torc
