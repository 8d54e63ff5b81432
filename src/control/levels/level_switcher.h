// Takes the ring through level switches (docs/internals/linearizable.md). The node that was asked for a
// change proposes the first step. Every member then prepares (SwitchPreparation), and the first member
// that is up proposes the second step, or the abort if a member fails or the time runs out.
//
// A swap of databases takes the same steps, and so do new co-location rules before their keys move.
// A change of the replication factor is requested and checked in the same way, and then goes on as a move.
//
// Thread rule: the control thread, except for changes(). Times are monotonic.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "cluster/paxos/ring_agreement.h"
#include "cluster/ring/level_steps.h"
#include "control/levels/level_host.h"
#include "control/levels/step_reports.h"
#include "keyspace/cluster_state/cluster_core.h"

namespace torc {

/// One member's work between the two ring steps of a level switch. Its goal is that all owners of a switching
/// key have equal copies on disk, and that no other node has one. It passes the stages of SwitchStage:
///
///   quiet        all workers use the ring, and have finished what they began before
///   handed_off   once all members are quiet: hints have gone home, and copies of former shards are dropped
///   ready        once all have handed off: the copies are equal, and the log is synced
///
/// Leaderless copies become equal by comparing each shard with all other owners. Linearizable copies are
/// equal when every owner has acknowledged all that the leader had when the last member became quiet.
///
/// For a swap of databases a member is ready when all are quiet, and it holds forwarded commands back.
/// For co-location rules it needs equal leaderless copies, and no sync.
class SwitchPreparation {
  public:
    /// Created at the first sight of the switch in `topology`. The references outlive this.
    SwitchPreparation(ClusterCore& cluster, LevelHost& host, const Topology& topology);

    const RingState& ring() const { return table_->state(); }
    /// Does what can be done now, and notes the result in this node's report.
    void advance(StepReports& reports);

  private:
    void advance_swap(const StepReports& reports, StepReport& own);
    bool has_handed_off();
    ShardSet drained_groups(const ShardSet& candidates);
    bool has_compared_shards(StepReport& own);
    bool has_equal_copies(const StepReports& reports, StepReport& own);

    ClusterCore& cluster_;
    LevelHost& host_;
    const std::shared_ptr<const RingTable> table_;
    const uint64_t topology_version_;
    ShardSet may_hold_foreign_;
    std::map<ShardId, Position> last_entries_;  // of the groups that this node leads, once all were quiet
    std::shared_ptr<const LevelHost::Comparison> comparison_;
    std::optional<Lsn> sync_lsn_;
};

/// The requested changes, from their arrival at this node to
/// their outcome. They are served one after another. Any thread.
class LevelChangeQueue {
  public:
    static constexpr size_t kMaxWaiting = 64;
    static constexpr size_t kKeptOutcomes = 256;

    /// Returns the request's number; nothing while too many are waiting.
    std::optional<uint64_t> add(LevelChange change);
    /// The oldest request that has no outcome yet.
    std::optional<LevelChange> current() const;
    void end_current(Result<void> outcome);
    /// Nothing while the request is waiting. An outcome that is no longer kept is an error.
    std::optional<Result<void>> outcome(uint64_t number) const;

  private:
    mutable std::mutex mutex_;
    std::deque<LevelChange> waiting_;
    uint64_t ended_ = 0;  // the number of the last request with an outcome
    std::map<uint64_t, Result<void>> outcomes_;
};

class LevelSwitcher {
  public:
    /// Commands on the switching keys wait for the switch, so it is aborted after this time.
    static constexpr int64_t kLongestSwitchMs = 8'000;
    /// A request waits so long for members that are catching up, and for other ring steps.
    static constexpr int64_t kLongestWaitMs = 10'000;
    /// The bus version of the control link to a peer; 0 without a link.
    using LinkVersion = std::function<uint16_t(NodeId peer)>;

    /// The references outlive this.
    LevelSwitcher(ClusterCore& cluster, LevelHost& host, StepReports& reports, LinkVersion link_version)
        : cluster_(cluster), host_(host), reports_(reports), link_version_(std::move(link_version)) {}

    LevelChangeQueue& changes() { return changes_; }

    /// Acts on the published topology. Returns the step that this node should propose, if `may_propose`.
    std::optional<RingStep> on_tick(int64_t now_ms, bool may_propose);

  private:
    struct Obstacle {
        std::string text;       // empty: there is none
        bool may_pass = false;  // within seconds
    };
    /// The progress of LevelChangeQueue::current().
    struct Attempt {
        int64_t since_ms = 0;
        bool has_proposed = false;
        bool has_begun = false;                 // the ring has shown its switch
        std::optional<DatabaseSwap> swap = {};  // as last proposed
    };

    std::optional<RingStep> poll_switch(const Topology& topology, int64_t now_ms);
    bool is_own_swap(const std::optional<DatabaseSwap>& swap) const {
        return swap && attempt_ && attempt_->swap == swap;
    }
    std::string trouble_of_switch(const Topology& topology, int64_t now_ms) const;
    bool is_reachable(const Topology& topology, NodeId member) const;
    std::optional<RingStep> poll_change(const Topology& topology, int64_t now_ms, bool may_propose);
    std::optional<RingStep> first_step(const RingState& ring, const LevelChange& change,
                                       const LevelSwitch& wanted);
    Obstacle obstacle_to(const Topology& topology, const LevelSwitch& wanted,
                         LevelChange::Kind kind = LevelChange::Kind::set_coordinators) const;
    std::nullopt_t end_change(Result<void> outcome);
    void delay_regrouping(const RingState& ring, int64_t now_ms);
    void regroup_if_wanted(const Topology& topology, int64_t now_ms);

    ClusterCore& cluster_;
    LevelHost& host_;
    StepReports& reports_;
    const LinkVersion link_version_;
    LevelChangeQueue changes_;
    bool has_ticked_ = false;

    std::optional<SwitchPreparation> preparation_;
    int64_t switch_since_ms_ = 0;
    int64_t all_propose_ms_ = 0;  // from then on, no member waits for the first one to end the switch
    std::string trouble_;         // the first reason seen for aborting the latest switch

    std::optional<Attempt> attempt_;
    int64_t next_regrouping_ms_ = 0;
    int64_t regrouping_delay_ms_ = 0;  // after the latest abort
};

}  // namespace torc
