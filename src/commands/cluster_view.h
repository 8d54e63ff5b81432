// The cluster as commands see it: a picture of ring and members at one moment, figures for INFO, and the
// things that an operator may ask for. Implemented by node/; NodeView::cluster() is null on a node without a
// cluster.
//
// Thread rule: any thread. Only await_founding() waits: an action is checked, begun, and goes on by itself; what
// became of it shows in the pictures to come. The message of a refused action is the whole error reply, code
// first.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/config/consistency.h"
#include "base/result.h"
#include "base/types.h"
#include "cluster/gossip/membership.h"
#include "cluster/wire/node_id.h"
#include "cluster/ring/ring.h"
#include "commands/channels.h"

namespace torc {

struct LevelChange;

struct SlotRange {
    SlotId first = 0;
    SlotId last = 0;  // inclusive
    friend bool operator==(const SlotRange&, const SlotRange&) = default;
};

struct ClusterNode {
    NodeId id = 0;
    Endpoint client;  // host is empty while a node doesn't know its own address
    Endpoint bus;
    std::string hostname;
    std::string datacenter;
    std::string rack;
    uint32_t vnodes = 0;
    Liveness liveness = Liveness::alive;
    bool in_ring = false;  // a member of the ring, not only of the gossip
    bool joining = false;  // in the ring, its data still on the way
    bool leaving = false;
    bool spare = false;             // in the ring, but holds no keys
    bool link_up = false;           // this node's own connection to it; to itself: true
    int64_t ping_sent_ms = 0;       // wall clock; 0: no ping under way
    int64_t last_heard_ms = 0;      // wall clock; 0: never, and for the node itself
    uint64_t ring_epoch = 0;        // that it has, as last heard
    unsigned unsettled_shards = 0;  // that it doesn't coordinate alone yet
    std::optional<int64_t> clock_offset_ms;
    uint16_t cluster_client_port = 0;  // 0: cluster clients use the port of `client`
    uint16_t sentinel_port = 0;  // 0: it has none, or hasn't said so
    bool is_relayed = false;     // this node reaches it only through another member
    /// It has not answered for 2 s on any route, whether or not gossip has declared it down.
    bool is_unresponsive = false;
    bool has_failing_log = false;  // its writes or syncs fail or hang; a full disk doesn't count
};

/// Slots in a row with one preference list.
struct ClusterRange {
    SlotRange slots;
    std::vector<NodeId> owners;  // in preference order; never empty
    friend bool operator==(const ClusterRange&, const ClusterRange&) = default;
};

struct ClusterMove {
    RingMove::Kind kind = RingMove::Kind::join;
    NodeId subject = 0;
    NodeId replaced = 0;  // of a replacement
    unsigned shards_done = 0, shards_total = 0;
    uint64_t keys = 0, bytes = 0;  // moved so far, as far as this node knows
    int64_t started_ms = 0;        // wall clock
};

struct ClusterLink {
    NodeId node = 0;
    bool outgoing = false;   // we called
    int64_t created_ms = 0;  // wall clock
    bool readable = true, writable = false;
    uint64_t send_buffer_allocated = 0, send_buffer_used = 0;
};

struct ClusterPicture {
    NodeId self = 0;
    uint64_t cluster_id = 0;  // 0: belongs to no ring yet
    uint64_t epoch = 0;
    uint32_t replication_factor = 0;   // per datacenter
    Coordinators coordinators = Coordinators::automatic;  // as the ring is set
    bool has_one_coordinator = false;                     // one node does coordinate all keys
    std::vector<ClusterNode> nodes;    // this one too; each once
    std::vector<ClusterRange> ranges;  // in slot order; without a ring none, else all slots
    std::optional<ClusterMove> move;
    int64_t clock_skew_ms = 0;          // the median of the machines' clocks minus the cluster time
    NodeId primary = 0;                 // for Sentinel clients (control/primary_choice.h); 0: no ring
    bool may_be_named_primary = false;  // this node, by its own Sentinel or another
    /// Shards whose consensus group has no leader that this node can reach (control/levels/leader_reach.h).
    unsigned shards_without_leader = 0;
    uint64_t last_swap_epoch = 0;  // of the latest SWAPDB; 0: there was none

    const ClusterNode* node(NodeId id) const {
        for (const ClusterNode& node : nodes)
            if (node.id == id) return &node;
        return nullptr;
    }
};

/// What requests at one consistency level took, since the start.
struct LevelUse {
    uint64_t calls = 0;
    uint64_t p50_us = 0, p99_us = 0, max_us = 0;
};
inline constexpr size_t kConsistencies = kConsistencyNames.size();

/// One consensus group as this node sees it.
struct GroupFacts {
    std::string name;       // "all", or the number of its shard
    std::string_view role;  // of this node: leader, follower, candidate, learner or observer
    NodeId leader = 0;      // 0: none is known
    uint64_t epoch = 0, round = 0;  // the leader's term
    uint64_t last = 0, committed = 0;
    /// In entries. On the leader, that of the slowest follower; on other owners, this node's own.
    uint64_t lag = 0;
    std::vector<std::pair<NodeId, uint64_t>> follower_lags;  // on the leader
    bool is_leader = false, is_transferring = false, is_amnesiac = false;
};

struct ConsensusFigures {
    std::vector<GroupFacts> groups;  // empty if no key is linearizable
    uint64_t led = 0, without_leader = 0, transferring = 0, amnesiac = 0;  // groups
    uint64_t max_lag = 0, elections_won = 0, backlog_bytes = 0;
    uint64_t entries_made = 0, entries_applied = 0;
    uint64_t transfers = 0, transferred_keys = 0, transferred_bytes = 0;
    uint64_t commands_resent = 0, receipts_used = 0;
};

struct ClusterFigures {
    // ---- bus
    uint64_t messages_sent = 0, messages_received = 0;
    uint64_t bytes_sent = 0, bytes_received = 0;
    uint64_t links_over_limit = 0;  // dropped since their send buffer was full
    // ---- coordinating
    uint64_t forwards = 0, forwards_received = 0, redirects = 0;
    uint64_t hedges = 0, hedges_won = 0, leased_reads = 0;
    uint64_t noreplicas = 0, indoubt = 0;             // replies
    bool members_have_transactions = false;           // all are known to run a release that has them
    struct {
        uint64_t running = 0, completed = 0, failed = 0, retries = 0, lock_waits = 0, recoveries = 0;
        int64_t lock_tables = 0;
    } transactions;
    struct {
        uint64_t rules = 0, generation = 0, moved_keys = 0;
        bool is_changing = false;
    } colocation;
    uint64_t writes_finished = 0;                     // forwarded writes answered from their receipts
    std::map<std::string_view, uint64_t> paused_clients = {};  // at this moment, by reason
    uint64_t patches_sent = 0, patches_unlike = 0;    // large cells as what changed; asked for whole
    std::array<LevelUse, kConsistencies> reads = {};  // by Consistency
    std::array<LevelUse, kConsistencies> writes = {};
    // ---- hints
    uint64_t hints_pending = 0, hints_bytes = 0;
    int64_t oldest_hint_ms = 0;  // its age; 0: none
    uint64_t hints_delivered = 0, hints_dropped = 0;
    uint64_t hints_kept = 0;  // of those pending: too old for owners that don't know their keys
    // ---- anti-entropy
    uint64_t divergent_ranges = 0;     // shards that differed from a replica at the last look
    int64_t oldest_unrepaired_ms = 0;  // how long ago the longest-waiting shard was last seen equal
    uint64_t exchanges = 0, repaired_keys = 0, read_repairs = 0;
    // ---- versions
    uint64_t keys_with_siblings = 0, siblings_max = 0, siblings_dropped = 0;
    uint64_t siblings_overwritten_unread = 0;
    uint64_t tombstones = 0, tombstone_bytes = 0, tombstones_reaped = 0;
    uint64_t entries_retired = 0;
};

struct ShardRoot {
    ShardId shard = 0;
    uint64_t root = 0;      // of this node's copy, when its exchanges ended
    bool complete = false;  // every other owner was reached
};

struct RepairReport {
    uint64_t keys_sent = 0, keys_received = 0;
    std::vector<ShardRoot> shards;  // that this node owns, in order
};

class ClusterView {
  public:
    virtual ~ClusterView() = default;

    virtual NodeId self() const = 0;
    virtual ClusterPicture picture() const = 0;
    /// As agreed, for reckoning what a change would do to it.
    virtual RingState ring() const = 0;
    virtual ClusterFigures figures() const = 0;
    virtual ConsensusFigures consensus() const = 0;
    virtual std::vector<ClusterLink> links() const = 0;
    /// For each slot, the keys of all databases that this node has a copy of.
    virtual std::vector<uint64_t> keys_by_slot() const = 0;
    /// Records that a cluster client has read the slot map. Any thread.
    virtual void note_cluster_client() = 0;

    /// Tells all other live nodes, for who listens there. Any thread; it goes out soon, at most once to each.
    virtual void publish(ChannelKind kind, std::string_view channel, std::string_view message) = 0;

    /// Founds a cluster on a node that waits for its seeds. Refused if this node or a peer has one, and
    /// without `force` also while a seed is down. Returns a number, whose outcome ends Block::Kind::founding
    /// waits. A trial only gets the peers' consent, so that a call right after it needn't wait for them.
    virtual Result<uint64_t> create(bool force, bool is_trial) = 0;
    /// Nothing while the peers are being asked. The message of an error is a sentence without a code.
    virtual std::optional<Result<void>> founding_outcome(uint64_t number) const = 0;
    /// Blocks the calling thread until that outcome is known, for about 10 s at most.
    virtual void await_founding(uint64_t number) const = 0;
    /// Steps the cluster time to the median of the machines' clocks.
    virtual Result<void> sync_clock() = 0;
    /// Calls a node and joins its cluster, or lets it join ours.
    virtual Result<void> meet(const std::string& host, uint16_t port, uint16_t bus_port) = 0;
    /// Takes a node out of the ring and the gossip. Refused while it owns shards and hasn't been drained.
    virtual Result<void> forget(NodeId node) = 0;
    /// The node that is asked gives its shards away and leaves the ring. Without `force` that waits while it
    /// would take a majority away.
    virtual Result<void> drain(bool force) = 0;
    /// An operator's word where no majority is left: out at once, and never again under this id.
    virtual Result<void> force_remove(NodeId node) = 0;
    /// Chooses whether one node coordinates all keys, so that commands may name any of them.
    virtual Result<void> set_coordinators(Coordinators coordinators) = 0;
    /// Lets all nodes coordinate if the ring is provisional. `cause` is a clause for the log.
    virtual void end_provisional(std::string cause) = 0;
    /// A manual failover: another node that is in sync becomes the primary, and stays so.
    virtual Result<void> move_primary() = 0;
    /// Leaves a ring of one; hard: forgets the other nodes too.
    virtual Result<void> reset(bool hard) = 0;

    /// Starts a change that needs all members. Returns the change's number. Its outcome ends
    /// Block::Kind::level_change waits with that number.
    virtual Result<uint64_t> start_level_change(const LevelChange& change) = 0;
    /// Nothing while it runs. The message of an error is a sentence without a code.
    virtual std::optional<Result<void>> level_change_outcome(uint64_t number) const = 0;

    /// Compares the range's shards that this node owns with their other owners, and exchanges what differs.
    /// Returns the repair's number. Its end ends Block::Kind::repair waits with that number.
    virtual Result<uint64_t> start_repair(SlotRange slots) = 0;
    /// Nothing while it runs. Reports of the last few repairs are kept; one that's gone is an empty report.
    virtual std::optional<RepairReport> repair_report(uint64_t number) const = 0;
};

}  // namespace torc
