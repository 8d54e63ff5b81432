// Flow control for replicated writes (docs/internals/pipelines.md, "Overload"). Each peer has a window: the
// bytes that this thread has sent to it, and that it hasn't acknowledged.
//
// New writes wait while a window is full and its peer keeps answering, so they go at the pace of the slowest
// replica. Nothing waits for a peer that has stalled. That one is left behind when too much has piled up for
// it: it gets no writes until its link has drained, and anti-entropy then brings it what it has missed.
//
// Linearizable writes have one more window: the large entries that this thread has made in any group, and
// that aren't committed yet.
//
// Thread rule: the worker's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>

#include "node/peers/loop_clock.h"
#include "node/peers/peer_links.h"
#include "node/peers/queue_watch.h"

namespace torc {

class WriteWindows {
    struct Window;
    struct Release {
        size_t bytes;
        void operator()(Window* window) const;
    };

  public:
    /// The place of some writes in a window, until it is destroyed. It must not outlive the WriteWindows.
    using Share = std::unique_ptr<Window, Release>;

    WriteWindows(ClusterCore& cluster, const ShardPlans& plans, const PeerLinks& links,
                 const LoopClock& clock)
        : cluster_(cluster), plans_(plans), links_(links), clock_(clock) {}

    /// Call it before so many bytes of writes are sent. Null if the peer is left behind, and must not get
    /// them.
    [[nodiscard]] Share reserve(NodeId peer, size_t bytes);
    [[nodiscard]] Share reserve_for_entry(size_t bytes) { return take_share(entries_, bytes); }
    /// These writes are answered or committed. The share may be null, and is null afterwards.
    static void note_answer(Share& share);

    /// If this is false, all windows have room.
    bool may_be_full() const { return total_bytes_ >= kLargeWritersBytes; }
    /// Connections that make large writes get only half of each window, so that the others needn't wait.
    bool has_room(bool for_large_writer) const;
    bool has_room_for_entry(bool for_large_writer) const { return entries_.bytes < limit(for_large_writer); }
    /// True if the peer has writes to answer, and is answering some.
    bool is_moving(NodeId peer) const;
    bool is_any_moving() const;

    void on_timer();

  private:
    static constexpr size_t kWindowBytes = size_t{16} << 20, kLargeWritersBytes = kWindowBytes / 2;
    static constexpr unsigned kStalledAfterTicks = 6;

    struct Window {
        size_t& total_bytes;
        size_t bytes = 0;
        int64_t answered_bytes = 0;  // ever
        unsigned silent_ticks = 0;   // ticks and not time, since this thread itself may have stood still
        bool is_left_behind = false;
        QueueWatch watch = {};

        bool gets_answers() const { return bytes != 0 && silent_ticks < kStalledAfterTicks; }
    };

    static size_t limit(bool for_large_writer) {
        return for_large_writer ? kLargeWritersBytes : kWindowBytes;
    }
    static Share take_share(Window& window, size_t bytes);
    bool is_moving(NodeId peer, const Window& window) const;
    void tick(Window& window);

    ClusterCore& cluster_;
    const ShardPlans& plans_;
    const PeerLinks& links_;
    const LoopClock& clock_;
    size_t total_bytes_ = 0;
    std::map<NodeId, Window> windows_;
    Window entries_{total_bytes_};
};

}  // namespace torc
