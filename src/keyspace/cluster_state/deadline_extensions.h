// While a node is busy, requests wait beyond cluster-request-timeout (docs/internals/busy-nodes.md).
//
// A forwarded command must not start after its sender has given up on it (invariant 3). A sender that waits
// longer therefore promises so, and the coordinator starts a late command only under such a promise. The
// control plane grants the extensions and exchanges the promises (control/peers/busy_watch.h). Workers read
// them only for a request whose deadline has passed.
//
// Thread rule: any thread.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>

#include "cluster/wire/node_id.h"

namespace torc {

class DeadlineExtensions {
  public:
    /// No request waits longer than this beyond its deadline, or beyond the last progress of a long transfer.
    static constexpr int64_t kLongestMs = 60'000;
    /// Stands for the peer of a request that isn't a forwarded command.
    static constexpr NodeId kAnyPeer = 0;

    /// The sender gives up no forwarded command before `until_ms`, unless its deadline was before `since_ms`.
    /// Both are deadline time (base/node_clock.h).
    struct Promise {
        int64_t since_ms = 0;
        int64_t until_ms = 0;
        bool has_long_transfer = false;  // kLongestMs doesn't shorten the promise
    };

    // ---- this node's requests. Times are monotonic.
    void extend(NodeId peer, int64_t until_ms);
    /// Some node is making progress with a frame or entry that takes seconds.
    void note_long_transfer(int64_t now_ms);
    bool had_long_transfer(int64_t since_ms) const;
    /// True if a request to this peer must keep waiting, although its deadline has passed.
    bool is_extended(NodeId peer, int64_t deadline_ms, int64_t now_ms) const;

    // ---- commands that peers forward. Times are deadline time.
    void note_promise(NodeId peer, const Promise& promise);
    /// The latest time at which the peer's command may start. It is never before `deadline_ms`.
    int64_t latest_start_ms(NodeId peer, int64_t deadline_ms) const;

  private:
    mutable std::mutex mutex_;
    std::map<NodeId, int64_t> extended_until_ms_;
    int64_t long_transfer_ms_ = INT64_MIN;
    std::map<NodeId, Promise> promises_;
};

}  // namespace torc
