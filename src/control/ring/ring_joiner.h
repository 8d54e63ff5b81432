// Gets nodes into a ring. It founds one, asks to join one, answers such requests, and runs CLUSTER MEET.
//
// Thread rule: the control thread, except is_displaced().
#pragma once

#include <atomic>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "control/levels/admission_terms.h"
#include "control/ring/control_state.h"
#include "control/ring/founder_election.h"

namespace torc {

class RingJoiner {
  public:
    /// `announce_ring` shows a change of the ring in gossip and in the topology at once.
    RingJoiner(ClusterCore& cluster, ControlState& state, FounderElection& election,
               std::function<void()> announce_ring)
        : cluster_(cluster), state_(state), election_(election), announce_ring_(std::move(announce_ring)) {}

    void on_tick();
    void on_link_up(const BusLink& link);
    void on_request(NodeId from, std::string_view payload);
    void on_join_refusal(NodeId from, std::string_view reason);
    /// Gives the ring up, and returns true, if the ring that was just adopted has aborted this node's join.
    bool restart_aborted_join();

    /// True if this node has left the ring or was recalled, and could replace the member whose address it
    /// has if it were empty.
    bool is_displaced() const { return is_displaced_; }

    /// Call it at the start. A node founds a cluster if it has no ring and nobody to ask for one.
    void found_if_alone();
    /// Says why founding now might make a second cluster; empty if nothing suggests that.
    std::string obstacle_to_founding(bool force) const;
    void meet(const Endpoint& bus);

  private:
    enum class RequestKind : uint8_t { join = 1, replace = 2, meet = 5, come_back = 6, recall = 7 };
    /// CLUSTER MEET, under way.
    struct Meeting {
        Endpoint bus;
        NodeId peer = 0;  // 0: not reached yet
        int64_t next_ms = 0, until_ms = 0;
    };

    Result<void> found_cluster();
    FounderElection::Peers election_peers() const;
    void tick_election();
    void send_request(NodeId to, RequestKind kind, NodeId node);
    void on_meet_request(NodeId from, uint64_t their_cluster, uint64_t their_members,
                         const AdmissionTerms& theirs);
    void on_join_request(RingStep step, const AdmissionTerms& terms, bool started_empty);
    std::string obstacle_to_admission(NodeId joiner, const AdmissionTerms& terms) const;
    void refuse(NodeId joiner, const std::string& reason);
    void propose_admission(RingStep step);
    AdmissionTerms terms_for(NodeId peer) const;
    void dial_seeds();
    void seek_ring();
    void ask_to_join(NodeId to);
    void leave_ring_for(NodeId peer, uint64_t their_cluster);
    void recall_founders();
    void on_recall(NodeId from, uint64_t their_cluster, uint64_t bus_port, const AdmissionTerms& theirs);
    void check_displacement();
    bool shares_ring(NodeId peer) const;
    void tend_meetings();

    ClusterCore& cluster_;
    ControlState& state_;
    FounderElection& election_;
    const std::function<void()> announce_ring_;
    std::vector<Meeting> meetings_;
    bool has_met_majority_ = false;  // of the ring's members, at some time since the start
    uint64_t seeks_ = 0, seeks_in_vain_ = 0;
    NodeId refused_by_ = 0;  // the node that last refused to let this one join, and when
    int64_t refused_at_ms_ = 0;
    int64_t next_seek_ms_ = 0;
    int64_t recall_with_keys_until_ms_ = 0;
    int64_t set_aside_at_ms_ = 0;  // 0 unless this node was recalled with keys that can't merge
    std::atomic<bool> is_displaced_{false};
};

}  // namespace torc
