// Tracks which peers' writes reach this node: each I/O thread of a peer confirms, over its link, that it
// replicates to this node (invariant 2).
//
// A coordinator that can't reach a replica acknowledges writes without it, and doesn't send them later. So an
// anti-entropy session brings a copy in sync only if all threads of the peer confirmed before it began, and
// after the copy fell out of sync. One working link says nothing of the others: each thread dials for itself,
// and redials after up to kLongestRedialMs.
//
// Thread rule: any thread.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <vector>

#include "cluster/wire/node_id.h"

namespace torc {

class WriteSources {
  public:
    /// Exceeds the longest delay before a thread redials a live node (server/bus/bus_dialer.h), plus the time
    /// for dialling.
    static constexpr int64_t kLongestRedialMs = 2'300;

    /// Registers a link that the peer has dialled, by its address. `answers` says that its bus version knows
    /// the question.
    void link_up(NodeId peer, const void* link, bool answers, int64_t now_ms);
    void link_down(NodeId peer, const void* link);
    /// Records the answer of one of the peer's threads to the question with that number.
    void on_answer(NodeId peer, const void* link, uint64_t question, unsigned thread, unsigned threads);

    /// True if every thread of the peer has answered this question or a later one. An older release can't
    /// answer, and instead gets the time to redial after `asked_ms`.
    bool has_answered(NodeId peer, uint64_t question, int64_t asked_ms, int64_t now_ms) const;

  private:
    struct Link {
        const void* link = nullptr;
        bool answers = false;
        int64_t up_ms = 0;
        uint64_t answered = 0;  // the latest question; 0: none
        unsigned thread = 0;
    };
    struct Peer {
        unsigned threads = 0;  // as last heard
        std::vector<Link> links;
    };

    mutable std::mutex mutex_;
    std::map<NodeId, Peer> peers_;
};

}  // namespace torc
