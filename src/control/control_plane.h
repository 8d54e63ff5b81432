// The cluster half of a node that runs beside its workers: who is a member and alive, what the ring is, and
// what this node does about it (asks to be let in, finishes and aborts moves, tells workers what changed).
//
//   membership and ring agreement are cores; this feeds them frames and ticks, carries their messages, and
//   publishes a new Topology whenever something changed
//
// Thread rule: the control thread, except submit(), identity(), members() and status().
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "control/cluster_snapshot.h"
#include "control/peers/backing.h"
#include "control/peers/busy_watch.h"
#include "control/peers/clock_sync.h"
#include "control/peers/disk_reports.h"
#include "control/peers/follower_claim.h"
#include "control/peers/own_absence.h"
#include "control/peers/step_down.h"
#include "control/peers/take_over.h"
#include "control/peers/version_gate.h"
#include "control/ring/handoff_tracker.h"
#include "control/ring/order_file.h"
#include "control/ring/ring_driver.h"
#include "control/ring/ring_joiner.h"

namespace torc {

class ControlPlane final : public BusControl, public BusUser {
  public:
    using Settings = ControlSettings;

    ControlPlane(ClusterCore& cluster, Disk& disk, NodeClock& clock, const Settings& settings);

    /// Reads what the directory knows of ring and members. Before anything else.
    Result<void> open();

    // ---- BusControl
    BusIdentity identity() override;
    BusMembers members() const override;
    BusUser& user() override { return *this; }
    void start(BusDialer& dialer, WorkerHost& host) override;
    void on_tick() override;

    // ---- BusUser
    void on_link_up(BusLink& link) override;
    void on_link_down(BusLink& link) override;
    void on_frame(BusLink& link, std::string_view payload) override;

    /// Any thread: the data is loaded. Before that the node keeps silent on the bus, and counts as down.
    void set_ready() { ready_ = true; }

    // ---- any thread: what operators and commands ask for; done at the next tick
    /// Stores the order, which waits for the disk, and calls its function below. After an error, whose message
    /// is a whole error reply, the order is carried out all the same: a node with a bad disk must be drainable.
    Result<void> give_order(ClusterOrder::Kind kind, uint64_t argument = 0);
    void meet(const Endpoint& bus) { submit([this, bus] { joiner_.meet(bus); }); }
    /// Founds a cluster, unless one is known; without `force` only while all seeds are up.
    /// Returns the number for founding_outcome(). FounderElection::begin() explains trials.
    uint64_t create(bool force, bool is_trial = false);
    std::optional<Result<void>> founding_outcome(uint64_t number) const { return election_.outcome(number); }
    void await_founding(uint64_t number) const { election_.await_outcome(number); }
    /// Steps the cluster time to the median of the machines' clocks.
    void sync_clock() { submit([this] { clock_sync_.accept_reference(); }); }
    bool has_cluster_time() const { return clock_sync_.is_set(); }
    bool is_displaced() const { return joiner_.is_displaced(); }
    void drain(bool force = false) { submit([this, force] { driver_.drain(force); }); }
    /// Hands all shards over. The control thread calls `stop` when nothing is in flight, or after the
    /// timeout.
    void leave(int64_t timeout_ms, std::function<void()> stop);
    void forget(NodeId id);
    void force_remove(NodeId id);
    void set_tombstone_limit(int64_t bytes) { driver_.set_tombstone_limit(bytes); }
    void set_coordinators(Coordinators choice) { submit([this, choice] { driver_.set_coordinators(choice); }); }
    void end_provisional(std::string cause) {
        submit([this, cause = std::move(cause)] { driver_.end_provisional(cause); });
    }
    LevelChangeQueue& level_changes() { return driver_.level_changes(); }
    /// Proposes a ring in which that node comes first (make_first_owner()).
    void make_primary(NodeId id) { submit([this, id] { driver_.make_primary(id); }); }
    /// Leaves a ring of one; hard: and forgets the other nodes.
    void reset(bool hard);
    FollowerClaim& follower_claim() { return follower_claim_; }
    /// Null until the first tick.
    std::shared_ptr<const ClusterSnapshot> snapshot() const { return snapshots_.snapshot(); }
    /// What became of the last thing asked for, and what the node is doing, in words.
    struct Status {
        std::string last;
        bool in_ring = false;
        bool draining = false;
    };
    Status status() const;

  private:
    void begin();
    void learn_own_host(const BusLink& link);
    void tick_clock(Membership::Now at);
    void tend_common_version();
    void send_script_kills();
    void report_disk();
    void request_keys();
    void broadcast(ControlFrame kind, uint16_t since_version, std::string_view payload);
    size_t live_members() const;
    void gather();
    void on_gossip(NodeId from, std::string_view payload);
    void pump();
    void on_member_event(const MembershipEvent& event);
    void on_ring_adopted();
    void refresh_facts();
    void refute(uint64_t incarnation);
    uint64_t doubted_in(const Member& member);
    void publish();
    void refresh_snapshot() { snapshots_.refresh(clock_sync_.skew_ms(), driver_.is_draining()); }
    void note_foreign_data();
    void report_handoffs(const RingTable& ring, const ShardSet& unfinished);
    void save_members();
    void start_order(const ClusterOrder& order);
    bool is_pending(const ClusterOrder& order) const;
    void poll_orders();
    void run_submitted();
    void submit(std::function<void()> task);

    ClusterCore& cluster_;
    ControlState state_;
    std::shared_ptr<const RingTable> table_;  // of state_.ring(); the published one may be older
    VersionGate version_gate_;
    FollowerClaim follower_claim_;
    BackgroundFile member_file_;  // tells a restarted node its peers' addresses
    std::string saved_addresses_;
    HandoffTracker handoffs_;
    BackgroundFile handoff_file_;
    OrderFile order_file_;
    FounderElection election_{cluster_.self};
    RingJoiner joiner_{cluster_, state_, election_, [this] {
                           refresh_facts();
                           pump();
                       }};
    RingDriver driver_{cluster_, state_};
    SnapshotMaker snapshots_{cluster_, state_, joiner_, driver_.step_reports(), relays()};
    ClockSync clock_sync_{state_.clock, cluster_.self, state_.links};
    TakeOver take_over_{cluster_};
    Backing backing_{cluster_, state_.links, state_.now_ms()};
    OwnAbsence absence_;
    StepDown step_down_{cluster_, *state_.settings.level_host, state_.links};
    BusyWatch busy_watch_{cluster_, clock_sync_};
    DiskReports disk_reports_;
    WorkerHost* host_ = nullptr;

    std::vector<ClusterOrder> started_orders_;
    /// What others have to prove anew since the ring changed, of those that haven't spoken by that ring yet.
    /// Were they sent commands meanwhile, two nodes would decide.
    std::map<NodeId, ShardSet> doubted_;
    std::map<NodeId, uint64_t> refuted_from_;  // members seen up in this run: the last fenced incarnation, or 0
    uint64_t seen_incarnation_ = 0;
    bool begun_ = false;
    bool changed_ = true;  // something the topology shows
    bool members_changed_ = false;
    int64_t next_save_ms_ = 0, next_snapshot_ms_ = 0, gather_until_ms_ = 0;

    std::mutex mutex_;  // guards submitted_
    std::vector<std::function<void()>> submitted_;
    std::atomic<uint64_t> cluster_id_{0};  // of the ring last adopted
    std::atomic<uint64_t> founding_attempts_{0};
    std::atomic<bool> ready_{false};
};

}  // namespace torc
