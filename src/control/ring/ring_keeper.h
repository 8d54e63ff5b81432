// This node's ring: its part in the agreement, the file `cluster-ring`, and the step that it is proposing.
//
// Thread rule: the control thread, except last_note().
#pragma once

#include <cstdint>
#include <functional>
#include <mutex>
#include <string>
#include <utility>

#include "base/time.h"
#include "cluster/paxos/cluster_file.h"

namespace torc {

class RingKeeper {
  public:
    /// `on_adopted` is called after each change of ring().
    RingKeeper(Disk& disk, const std::string& directory, const Clock& clock, NodeId self, uint64_t seed,
               std::function<void()> on_adopted);

    Result<void> open();
    const RingState& ring() const { return ring_; }
    /// Changes of the agreement take effect at the next poll().
    RingAgreement& agreement() { return agreement_; }
    void poll();

    void propose(const RingStep& step) { proposal_ = agreement_.propose(step, now_ms()); }
    /// True while a step of this node is under way.
    bool is_busy() const { return proposal_ != 0; }
    /// Gives the ring up at once. A failure is noted, and returns false.
    bool dissolve();

    /// Logs the outcome of a change, and keeps it for last_note().
    void note(std::string text);
    /// Skips a text that equals the last one, as for a request that its sender keeps repeating.
    void note_once(std::string text) {
        if (last_note() != text) note(std::move(text));
    }
    std::string last_note() const;

  private:
    int64_t now_ms() const { return clock_.monotonic_ns() / 1'000'000; }

    const Clock& clock_;
    const std::function<void()> on_adopted_;
    RingFile file_;
    RingAgreement agreement_;
    RingState ring_;
    bool has_next_ring_ = false;  // the agreement is ahead of ring_
    uint64_t proposal_ = 0;       // its number in the agreement
    mutable std::mutex mutex_;    // guards last_note_
    std::string last_note_;
};

}  // namespace torc
