// The sessions of other nodes' clients on this worker. A session is an executor that stands for one
// connection: it runs that connection's forwarded commands in order, and keeps its watches.
//
// Replies leave as fast as their link drains. A link with too much unsent is reset, which would fail every
// client's commands on it because one client pipelined reads of large values. So a large reply stays with its
// executor, which pauses like any connection that isn't read (node/local/clients/output_bounds.h).
//
// Thread rule: the worker's thread.
#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
#include <cstdint>
#include <memory>
#include <unordered_map>

#include "node/peers/bus_executor.h"
#include "node/peers/peer_links.h"

namespace torc {

class PeerSessions {
  public:
    static constexpr int64_t kIdleMs = 30'000;

    PeerSessions(MakeExecutor make_executor, const PeerLinks& links, const LoopClock& clock)
        : make_executor_(std::move(make_executor)), links_(links), clock_(clock) {}

    /// The executor for the session's next command. Null if the peer must try again later, because the link
    /// has 65,536 sessions or the executor is overloaded.
    BusExecutor* executor_for(const PeerLink& link, uint64_t session);
    /// Ends the session of a connection that has closed, as soon as its commands have run.
    void end(const PeerLink& link, uint64_t session);
    /// Drops the sessions that have ended, and those that were idle for kIdleMs and watch nothing.
    void on_timer();
    /// Once per timer tick. True if a session's queue keeps moving, but has got to a command whose deadline
    /// is before `due_before_ms` (cluster time). A queue that waits for one timeout after another doesn't
    /// count. Also true for BusExecutor::has_moving_fetch().
    bool has_moving_backlog(int64_t due_before_ms);
    /// Wakes the executors whose link has drained.
    void wake_paced() {
        if (__builtin_expect(has_paced_, 0)) wake_those_with_room();
    }
    void on_link_down(LinkNumber link) { by_link_.erase(link); }
    void clear() { by_link_.clear(); }

  private:
    struct Session {
        std::unique_ptr<BusExecutor> executor;
        bool is_ending = false;
        int64_t used_ms = 0;        // monotonic
        uint64_t op_at_tick = 0;    // the command that had begun last, at the previous tick
        unsigned moving_ticks = 0;  // in a row, at which a further command had begun and more were queued
    };
    struct OfLink {
        /// The executors that wait for the link to drain, with the bytes of their next reply.
        std::unordered_map<std::shared_ptr<WakeHandle>, size_t> paced;
        std::unordered_map<uint64_t, Session> sessions;  // by the client's id on its own node
    };

    bool is_over(const Session& session) const;
    bool has_room(const ClientCore& client, size_t reply_bytes);
    void wake_those_with_room();

    const MakeExecutor make_executor_;
    const PeerLinks& links_;
    const LoopClock& clock_;
    boost::unordered_flat_map<LinkNumber, std::unique_ptr<OfLink>> by_link_;
    bool has_paced_ = false;
};

}  // namespace torc
