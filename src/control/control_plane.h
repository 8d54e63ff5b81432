// The cluster half of a node that runs beside its workers: who is a member and alive, what the ring is, and
// what this node does about it (asks to be let in, finishes and aborts moves, tells workers what changed).
//
//   membership and ring agreement are cores; this feeds them frames and ticks, carries their messages, and
//   publishes a new Topology whenever something changed
//
// Control frames: u8 what, then the core's payload:
//   1 membership   2 agreement   3 request: u8 kind (RequestKind), a ring member, u64 node   4 take over
//   5 step down    6 busy   30 the cluster time   31 the election of a founder
//   8 the sender's Sentinel port
//   9 databases are enabled
//   10 step report (control/levels/step_reports.h)
//   11 the reason for refusing a request to join, as text
//   20 the state of the sender's disk (control/peers/disk_reports.h)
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

#include "base/io/disk.h"
#include "base/io/repeated_warning.h"
#include "base/time.h"
#include "bus/bus.h"
#include "cluster/gossip/membership.h"
#include "cluster/paxos/cluster_file.h"
#include "cluster/paxos/ring_agreement.h"
#include "control/peers/busy_watch.h"
#include "control/peers/clock_sync.h"
#include "control/peers/database_gate.h"
#include "control/peers/disk_reports.h"
#include "control/ring/founder_election.h"
#include "control/levels/admission_terms.h"
#include "control/levels/leader_reach.h"
#include "control/levels/level_switcher.h"
#include "control/levels/step_reports.h"
#include "control/peers/member_file.h"
#include "control/ring/order_file.h"
#include "control/primary_choice.h"
#include "control/readiness.h"
#include "control/sentinel_ports.h"
#include "control/peers/step_down.h"
#include "control/peers/take_over.h"
#include "control/ring/tombstone_limit.h"
#include "keyspace/cluster_state/cluster_core.h"

namespace torc {

class Config;
struct ClusterMove;
struct ClusterSnapshot;

class ControlPlane final : public BusControl, public BusUser {
  public:
    struct Settings {
        std::string directory;
        RingMember self;
        uint32_t replication_factor = 3;
        /// For a ring that this node founds. With `all` the node also never starts an automatic switch.
        Coordinators coordinators = Coordinators::automatic;
        bool is_linearizable = false;  // all keys of a ring that this node founds
        std::vector<Endpoint> seeds;
        std::string secret;
        NodeId replaces = 0;
        bool comes_back = false;  // `replaces` was its own id: it joins if that is no member any more
        Endpoint bus;  // as announced; an empty host: as others see us
        Endpoint client;
        std::string hostname;
        std::string bind;            // the directive
        uint16_t sentinel_port = 0;  // as announced; 0: none
        uint64_t random_seed = 0;
        std::shared_ptr<LevelHost> level_host;  // required
    };

    ControlPlane(ClusterCore& cluster, Disk& disk, NodeClock& clock, Settings settings);
    ~ControlPlane() override;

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
    void meet(const Endpoint& bus);
    /// Founds a cluster, unless one is known; without `force` only while all seeds are up.
    /// Returns the number for founding_outcome().
    uint64_t create(bool force);
    std::optional<Result<void>> founding_outcome(uint64_t number) const { return election_.outcome(number); }
    void await_founding(uint64_t number) const { election_.await_outcome(number); }
    /// Steps the cluster time to the median of the machines' clocks.
    void sync_clock();
    bool has_cluster_time() const { return clock_sync_.is_set(); }
    void drain();
    /// Hands all shards over. The control thread calls `stop` when nothing is in flight, or after the
    /// timeout.
    void leave(int64_t timeout_ms, std::function<void()> stop);
    void forget(NodeId id);
    void force_remove(NodeId id);
    void set_tombstone_limit(int64_t bytes) { tombstone_limit_.set(bytes); }
    void set_coordinators(Coordinators coordinators);
    LevelChangeQueue& level_changes() { return level_switcher_.changes(); }
    /// Proposes a ring in which that node comes first (cluster/ring/first_owner_change.h).
    void make_primary(NodeId id);
    /// Leaves a ring of one; hard: and forgets the other nodes.
    void reset(bool hard);
    /// Null until the first tick.
    std::shared_ptr<const ClusterSnapshot> snapshot() const;
    /// What became of the last thing asked for, and what the node is doing, in words.
    struct Status {
        std::string last;
        bool in_ring = false;
        bool draining = false;
    };
    Status status() const;

  private:
    enum class RequestKind : uint8_t { join = 1, replace = 2, leave = 3, finish = 4, meet = 5, come_back = 6 };
    static constexpr uint8_t kRequest = 3, kStepReport = 10, kJoinRefusal = 11;  // `what` of a frame
    struct PeerLinks {
        BusLink* dialled = nullptr;
        BusLink* accepted = nullptr;
        int64_t dialled_ms = 0, accepted_ms = 0;  // wall clock, when they came up
        BusLink* any() const { return dialled != nullptr ? dialled : accepted; }
    };
    static constexpr uint8_t kClock = 30, kFounding = 31;
    /// CLUSTER MEET, under way.
    struct Meeting {
        Endpoint bus;
        NodeId peer = 0;  // 0: not reached yet
        int64_t next_ms = 0, until_ms = 0;
    };

    Membership::Now now() const;  // with the machine's wall clock
    Membership::Now cluster_now() const { return {clock_.monotonic_ns() / 1'000'000, clock_.wall_ms()}; }
    void tick_clock(Membership::Now at);
    void on_clock_message(NodeId from, std::string_view payload);
    void send_clock_messages();
    void start_order(const ClusterOrder& order);
    bool is_pending(const ClusterOrder& order) const;
    void poll_orders();
    void run_submitted();
    void submit(std::function<void()> task);
    void send(NodeId to, uint8_t what, std::string_view payload);
    void send_request(NodeId to, RequestKind kind, const RingMember& member, NodeId node);
    void on_request(NodeId from, std::string_view payload);
    void on_meet_request(NodeId from, uint64_t their_cluster, uint64_t their_members,
                         const AdmissionTerms& theirs);
    void on_join_request(RingStep step, const AdmissionTerms& terms);
    void on_join_refusal(NodeId from, std::string_view reason);
    AdmissionTerms terms_for(NodeId peer) const;
    void note_once(std::string text);
    uint16_t link_version(NodeId peer) const;
    void pump();
    void gather();
    void on_ring_adopted();
    bool was_given_up(const RingState& ring) const;
    void on_member_event(const MembershipEvent& event);
    void begin();
    Result<void> found_cluster();
    void tick_election();
    FounderElection::Peers election_peers() const;
    std::string obstacle_to_founding(bool force) const;
    void learn_own_host(const BusLink& link);
    void refresh_facts();
    void dial_seeds();
    void seek_ring();
    void tend_meetings();
    bool shares_ring(NodeId peer) const;
    void tend_move();
    void tend_tombstones();
    void tend_databases();
    void report_disk();
    void keep_links();
    void publish();
    void refute(uint64_t incarnation);
    uint64_t doubted_in(const Member& member);
    void save_members();
    void refresh_snapshot();
    void note_foreign_data();
    ClusterMove move_progress(const RingTable& table) const;
    void note(std::string text);
    std::vector<ShardId> to_be_filled(const RingTable& table, NodeId member) const;
    bool move_is_complete(const RingState& ring) const;
    bool leads() const;
    // ---- control_plane_coordinators.cc
    const Member* member_older_than(uint16_t bus_version) const;
    const RingMember* live_spare(const std::function<bool(const RingMember&)>& fits) const;
    RingStep drain_step() const;
    void promote_spare();
    void switch_if_wanted();
    void log_coordination(const RingState& before, const RingState& after) const;
    // ---- control_plane_levels.cc
    void tend_levels();
    bool stop_stranded_move(const RingState& ring);
    void check_level_directive(const RingState& ring);
    bool groups_have_moved(const RingTable& table) const;
    static void log_levels(const RingState& before, const RingState& after);

    ClusterCore& cluster_;
    Disk& disk_;
    NodeClock& clock_;
    Settings settings_;
    RingFile ring_file_;
    RingAgreement agreement_;
    ClockSync clock_sync_{clock_, settings_.self.id};
    FounderElection election_{settings_.self.id};
    std::atomic<uint64_t> founding_attempts_{0};
    std::unique_ptr<Membership> membership_;
    TakeOver take_over_;
    StepDown step_down_{cluster_, *settings_.level_host, [this](NodeId peer) { return link_version(peer); }};
    BusyWatch busy_watch_{cluster_};
    DiskReports disk_reports_;
    Readiness readiness_;
    PrimaryChoice primary_choice_;
    SentinelPorts sentinel_ports_;
    DatabaseGate database_gate_{disk_, settings_.directory, settings_.self.id};
    MemberFile member_file_{disk_, settings_.directory};
    OrderFile order_file_{disk_, settings_.directory, settings_.self.id};
    std::vector<ClusterOrder> started_orders_;
    StepReports step_reports_{settings_.self.id};
    LevelSwitcher level_switcher_{cluster_, *settings_.level_host, step_reports_,
                                  [this](NodeId peer) { return link_version(peer); }};
    LeaderReach leader_reach_;
    uint64_t checked_cluster_id_ = 0;  // the ring that was compared with Settings::is_linearizable
    TombstoneLimit tombstone_limit_{cluster_};
    RepeatedWarning tombstones_stay_{clock_};
    /// What others have to prove anew since the ring changed, of those that haven't spoken by that ring yet.
    /// Were they sent commands meanwhile, two nodes would decide.
    std::map<NodeId, ShardSet> doubted_;
    std::map<NodeId, uint64_t> refuted_from_;  // the incarnation in which each was last held for down here
    BusDialer* dialer_ = nullptr;
    WorkerHost* host_ = nullptr;

    std::map<NodeId, PeerLinks> links_;
    std::map<NodeId, Endpoint> kept_;
    std::vector<Meeting> meetings_;
    uint64_t adopted_epoch_ = 0;  // beside cluster_id_
    uint64_t seen_incarnation_ = 0;
    bool changed_ = true;  // something the topology shows
    bool draining_ = false;
    bool has_met_majority_ = false;  // of the ring's members, at some time since the start
    bool members_changed_ = false;
    uint64_t seeks_ = 0, seeks_in_vain_ = 0;
    NodeId refused_by_ = 0;  // the node that last refused to let this one join, and when
    int64_t refused_at_ms_ = 0;
    // Since when nobody here knows the node that the ring's move is for, and in which epoch.
    int64_t unknown_since_ms_ = 0;
    uint64_t unknown_in_epoch_ = 0;
    int64_t next_seek_ms_ = 0, next_tend_ms_ = 0, next_save_ms_ = 0, next_snapshot_ms_ = 0;
    int64_t move_started_ms_ = 0;  // wall clock, when this node first saw it
    uint64_t wish_ = 0;            // under way in the agreement
    int64_t gather_until_ms_ = 0;

    mutable std::mutex mutex_;  // what follows
    std::vector<std::function<void()>> submitted_;
    Status status_;
    std::shared_ptr<const ClusterSnapshot> snapshot_;
    std::shared_ptr<const RingTable> pictured_ring_;  // that snapshot_ shows
    std::atomic<uint64_t> cluster_id_{0};             // of the ring last adopted
    std::atomic<bool> ready_{false};
    bool begun_ = false;
};

}  // namespace torc
