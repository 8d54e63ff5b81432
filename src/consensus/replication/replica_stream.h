// The leader's side of replication to one voter or learner.
//
// Entries are sent ahead of their acknowledgements, up to a window. Nothing is resent blindly: after silence
// or a lost link an empty Append asks for a Report, and the stream goes on from the position in it.
#pragma once

#include <cstdint>

#include "consensus/state/group_state.h"

namespace torc::consensus {

class ReplicaStream {
  public:
    ReplicaStream(NodeId node, int64_t now_ms) : node_(node), quiet_since_ms_(now_ms) {}

    NodeId node() const { return node_; }
    /// The replica's log has the leader's entries up to this number.
    uint64_t acknowledged() const { return acknowledged_; }
    bool is_streaming() const { return mode_ == Mode::streaming; }
    bool is_busy() const { return mode_ == Mode::busy; }
    bool may_lead() const { return may_lead_; }
    /// True if it has left many probes unanswered. Time alone wouldn't do: the leader itself may have
    /// stalled.
    bool is_silent() const;

    /// Goes on after that position, which the backlog continues.
    void resume(const Position& position, uint64_t partial, const Backlog& backlog);
    void on_report(const Report& report, const Backlog& backlog, const Outlet& out);
    void on_link_lost();
    /// The next send() asks for a Report.
    void probe() { is_probe_due_ = true; }
    /// The next send() tells the commit number, if the replica lacks it.
    void notify() { is_notice_due_ = true; }
    void on_tick(bool owes_confirmation, const Outlet& out);
    /// Sends what is due. `header` has the fields that are equal for all replicas, and `wants_report`.
    void send(Append header, const Backlog& backlog, const Outlet& out);

  private:
    enum class Mode : uint8_t { probing, streaming, busy };

    void note_progress(const Report& report, const Outlet& out);
    bool has_room(const Backlog& backlog) const;
    /// Puts the next entries, or the next piece of one, into the message.
    void take_next(Append& append, const Backlog& backlog);

    NodeId node_;
    Mode mode_ = Mode::probing;
    uint64_t acknowledged_ = 0;
    uint64_t sent_ = 0;                                     // the last entry that was sent whole
    uint64_t sent_partial_ = 0, acknowledged_partial_ = 0;  // bytes of the entry after it
    uint64_t attempt_ = 1;
    uint64_t told_committed_ = 0;
    int64_t quiet_since_ms_;
    uint64_t reported_partial_ = 0;
    int64_t partial_since_ms_ = 0;
    unsigned unanswered_probes_ = 0;
    bool is_probe_due_ = true, is_notice_due_ = false;
    bool may_lead_ = false;
};

}  // namespace torc::consensus
