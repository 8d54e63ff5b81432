// Hands this node's shards to the next replicas before a planned stop, without failing a command
// (docs/internals/membership.md, "A planned stop"). It is the reverse of take_over.h.
//
// First the node announces its stop. A peer confirms that when it forwards only a few commands per
// connection, and has the replies to all that it had forwarded before. So no long pipeline is left to be
// relayed.
//
// Then each HandoverStage is published in a topology, and ends when all workers have finished what they began
// before (node/peers/handover_gate.h). From the stage `stepped_down` on, the node sends its peers a notice. A
// peer confirms it when it routes elsewhere and has the replies to all that it had forwarded. That stage
// also lasts until the node has handed over the consensus groups that another node can lead.
//
// Message: a u8, then the u64 actor of the node that steps down. The u8 is 1 for a notice, 3 for an
// announcement, and one more for their confirmations.
//
// Thread rule: the control thread. Times are monotonic.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/gossip/membership.h"
#include "control/levels/level_host.h"
#include "control/peers/control_links.h"
#include "keyspace/cluster_state/cluster_core.h"

namespace torc {

class StepDown {
  public:
    StepDown(ClusterCore& cluster, const LevelHost& levels, const ControlLinks& links)
        : cluster_(cluster), levels_(levels), links_(links) {}

    /// Begins the handover. `stop` is called once nothing is in flight, or at the timeout. Further calls are
    /// ignored.
    void leave(int64_t now_ms, int64_t timeout_ms, std::function<void()> stop);

    void on_tick(int64_t now_ms);
    /// A malformed message is ignored.
    void on_message(NodeId from, std::string_view payload);

    HandoverStage stage() const { return stage_; }
    /// True while peers' commands may take the longer way through this node.
    bool is_relaying() const { return stage_ == HandoverStage::stepped_down; }
    /// True from the peer's announcement on.
    bool is_leaving(NodeId peer, ActorId actor) const;
    bool has_stepped_down(NodeId peer, ActorId actor) const;
    /// True once after stage() or the state of a peer has changed. The next topology must show the change.
    bool take_changed() { return std::exchange(changed_, false); }
    std::vector<Outgoing> take_outgoing() { return std::exchange(outgoing_, {}); }

  private:
    /// A peer's latest announcement or notice. It holds until that run of the peer has ended.
    struct Notice {
        ActorId actor = 0;
        uint64_t version = 0;  // of the first topology that shows it
        bool has_stepped_down = false;
        bool is_confirmed = false;
    };

    void advance(int64_t now_ms);
    void enter(HandoverStage stage);
    bool is_announcing() const { return stop_ && stage_ == HandoverStage::none; }
    void send_notices(int64_t now_ms);
    bool have_peers_confirmed(int64_t now_ms) const;
    void confirm_notices();
    void send(NodeId to, uint8_t kind, ActorId actor);

    ClusterCore& cluster_;
    const LevelHost& levels_;
    const ControlLinks& links_;

    // ---- this node's handover
    HandoverStage stage_ = HandoverStage::none;
    uint64_t stage_version_ = 0;  // of the first topology that shows the stage
    std::function<void()> stop_;  // empty once it was called
    int64_t deadline_ms_ = 0, announce_until_ms_ = 0, stepped_down_ms_ = 0, next_notice_ms_ = 0;
    std::set<NodeId> confirmed_;  // the announcement, or later the notice

    std::map<NodeId, Notice> notices_;
    std::vector<Outgoing> outgoing_;
    bool changed_ = false;
};

}  // namespace torc
