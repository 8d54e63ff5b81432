// Keeps this node's clock at the cluster time (docs/internals/time.md).
//
//   at a start    the node takes the time of a running member. If there is none, the members compare their
//                 estimates, and use the earliest until a majority agrees or all have answered
//   afterwards    the time advances with the monotonic clock, and drifts slowly towards the reference, which
//                 is the median of the machines' wall clocks
//   two differ    the node whose time is further from the reference takes the other's
//   it is ahead   of every running member's clock for 10 s: it steps back to the latest of those clocks
//
// The reference thus chooses among the members' times but never replaces them, so a forward step of any
// number of wall clocks changes nothing. The members also share a deadline time, which never goes back.
//
// Thread rule: the control thread, except is_set().
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "base/io/repeated_warning.h"
#include "base/node_clock.h"
#include "cluster/gossip/membership.h"
#include "cluster/ring/ring.h"
#include "cluster/wire/node_id.h"
#include "control/peers/control_links.h"

namespace torc {

class ClockSync {
  public:
    /// The clock's present time is this node's estimate.
    ClockSync(NodeClock& clock, NodeId self, const ControlLinks& links);

    /// The resulting message must precede all gossip on the link, so that no node acts before it has the
    /// time.
    void on_link_up(NodeId peer);
    /// A malformed message is ignored.
    void on_message(const RingState& ring, NodeId from, std::string_view payload);
    /// Every 25 ms. `at` is the time that the membership was last given, to which its offsets refer.
    void on_tick(const RingState& ring, const Membership& membership, Membership::Now at);
    /// Steps to the reference, at an operator's request. The other members follow.
    void accept_reference();
    std::vector<Outgoing> take_outgoing() { return std::exchange(outgoing_, {}); }

    /// False while the time is only an estimate.
    bool is_set() const { return is_set_.load(); }
    /// The reference minus the cluster time.
    int64_t skew_ms() const { return reference_us_ ? (*reference_us_ - clock_.offset_us()) / 1000 : 0; }
    /// As in NodeClock, by the version of the link to that peer.
    int64_t deadline_for(NodeId peer, int64_t ms) const { return clock_.deadline_for(version_of(peer), ms); }
    int64_t deadline_from(NodeId peer, int64_t ms) const {
        return clock_.deadline_from(version_of(peer), ms);
    }

  private:
    uint16_t version_of(NodeId peer) const {
        return links_.has(peer) ? links_.versions().last_or(peer, 0) : 0;
    }
    void send(NodeId to, bool is_reply, int64_t asked_us);
    void ask_next_peers();
    bool has_older_member(const RingState& ring) const;
    void choose_estimate(const RingState& ring);
    void compare(int64_t theirs_us, int64_t asked_us);
    void watch_machine_clock();
    std::optional<int64_t> latest_clock_us(const RingState& ring, const Membership& membership,
                                           int64_t own_us) const;
    void step_back_if_ahead(std::optional<int64_t> latest_us);
    void slew(int64_t elapsed_us);
    void move_to(int64_t offset_us);
    void advance_deadline_time(int64_t offset_us);

    NodeClock& clock_;
    const NodeId self_;
    const ControlLinks& links_;
    std::atomic<bool> is_set_{false};
    uint64_t cluster_id_ = 0;
    std::map<NodeId, int64_t> estimates_us_;  // offsets, with this node's own
    std::optional<int64_t> reference_us_;
    NodeId last_asked_ = 0;
    // Monotonic times.
    int64_t last_tick_us_, next_ask_us_ = 0;
    std::optional<int64_t> lag_noticed_us_, ahead_since_us_;
    RepeatedWarning skew_warning_{clock_};
    std::vector<Outgoing> outgoing_;
};

}  // namespace torc
