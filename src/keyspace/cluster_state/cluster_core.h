// What all threads of a clustered node share: who this node is, the ring and the members as last known, the
// clock of dots, the Merkle trees, and which shards it may coordinate alone.
//
// Thread rule: everything here is safe from any thread. The control plane (control_plane.h) publishes new
// topologies; a worker takes the present one at the start of each loop turn and keeps it for the turn.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "base/config/key_policy.h"
#include "cluster/gossip/membership.h"
#include "cluster/ring/ring.h"
#include "cluster/wire/shard_set.h"
#include "keyspace/cluster_state/actor_history.h"
#include "keyspace/cluster_state/backing_answers.h"
#include "keyspace/cluster_state/backing_promises.h"
#include "keyspace/cluster_state/cell_transfers.h"
#include "keyspace/cluster_state/database_sizes.h"
#include "keyspace/cluster_state/deadline_extensions.h"
#include "keyspace/cluster_state/delta_backlog.h"
#include "keyspace/cluster_state/disk_state.h"
#include "keyspace/cluster_state/doubted_nodes.h"
#include "keyspace/cluster_state/due_index.h"
#include "keyspace/cluster_state/evictions_under_way.h"
#include "keyspace/cluster_state/key_placement.h"
#include "keyspace/cluster_state/loop_activity.h"
#include "keyspace/cluster_state/lost_records.h"
#include "keyspace/cluster_state/open_reservations.h"
#include "keyspace/cluster_state/pinned_copies.h"
#include "keyspace/cluster_state/read_leases.h"
#include "keyspace/cluster_state/script_kills.h"
#include "keyspace/cluster_state/swap_state.h"
#include "keyspace/cluster_state/tracking_peers.h"
#include "keyspace/cluster_state/write_sources.h"
#include "keyspace/switch_request.h"
#include "repl/cell/cell.h"
#include "repl/merkle/merkle.h"
#include "repl/versions/stamp_clock.h"

namespace torc {

class CellObserver;
class GroupTable;
class PageSnapshots;
class ReapingRounds;
struct TransactionState;

/// Another node, as workers need to know it.
struct Peer {
    NodeId id = 0;
    ActorId actor = 0;  // of its present run
    uint64_t incarnation = 0;
    /// In this incarnation this node held it for down, and hasn't heard that it knows; 0: not so.
    uint64_t doubted = 0;
    Liveness liveness = Liveness::down;
    Endpoint bus;
    Endpoint client;
    uint16_t cluster_client_port = 0;  // 0: cluster clients use the port of `client`
    std::string hostname;
    std::string datacenter;
    std::string rack;
    DiskState disk = DiskState::healthy;
    ShardSet unsettled;
    ShardSet ceded;  // left to it by this node a moment ago (take_over.h): not all know yet
    bool is_leaving = false;    // it has announced a planned stop
    bool stepped_down = false;  // it has handed its shards over (step_down.h)
    int64_t ping_ms = 0;

    bool usable() const { return liveness == Liveness::alive || liveness == Liveness::suspect; }
};

/// Who hasn't been heard of by then, after a start, is down; before, this node may just not know yet.
inline constexpr int64_t kStrangerMs = 5'000;

/// How far this node has got in handing its shards over (control/peers/step_down.h), in this order.
enum class HandoverStage : uint8_t {
    none,
    finishing_writes,  // new writes wait until those in flight are acknowledged
    stepped_down,      // other replicas coordinate, and writes that arrive here are relayed to them
    closing,           // this node's own clients get their replies, and begin nothing new
};

/// An owner that may still have to hand off keys with a reduced replication factor (handoff_tracker.h).
struct FormerReplica {
    NodeId node = 0;
    Copies copies = kAllOwners;  // of those keys
    ShardSet shards;
    bool was_absent = false;  // so the new replicas may have caught up without it
};

/// The cluster at one moment; immutable.
struct Topology {
    uint64_t version = 0;
    std::shared_ptr<const RingTable> ring;
    std::vector<Peer> peers;  // all but ourselves, by id
    std::vector<FormerReplica> former_replicas;
    HandoverStage handover = HandoverStage::none;
    bool has_disk_faults = false;  // some peer's disk isn't healthy
    bool is_ring_synced = true;    // otherwise a crash brings an older ring back
    Stamp before_move = 0;         // this node's writes during the ring's move have later stamps; set by publish()

    bool has_stepped_down() const { return handover >= HandoverStage::stepped_down; }
    const Peer* peer(NodeId id) const;
    /// Are all members alive and settled, and no move under way? So everybody can be asked, and it's known
    /// who everybody is.
    bool everybody_is_up(NodeId self) const;
    /// The shards in which even a replica that is in sync may lack keys with so many copies.
    ShardSet lacking_handoff(Copies copies) const;
};

/// Sums over the node's life, for INFO; relaxed.
struct ClusterCounters {
    std::atomic<uint64_t> forwards_sent{0}, forwards_served{0};
    std::atomic<uint64_t> writes_finished{0};  // forwarded writes that were answered from their receipts
    std::atomic<uint64_t> followed_changes{0};  // of linearizable keys, applied from their leaders
    std::atomic<uint64_t> digest_mismatches{0}, quorum_joins{0}, read_repairs{0}, leased_reads{0};
    std::atomic<uint64_t> in_doubt{0}, no_replicas{0}, hedges{0}, hedges_won{0}, redirects{0};
    std::atomic<uint64_t> hints_delivered{0}, hints_refused{0};
    std::atomic<uint64_t> hints_kept{0};  // at present: those that no owner takes (shard_sync.h)
    std::atomic<uint64_t> exchanges{0}, repaired_in{0}, repaired_out{0};
    std::atomic<uint64_t> siblings_dropped{0}, siblings_overwritten_unread{0}, most_siblings{0};
    std::atomic<uint64_t> tombstones_reaped{0}, expired{0}, entries_retired{0};
    std::atomic<uint64_t> frames_sent{0}, frames_received{0}, bytes_sent{0}, bytes_received{0},
        links_overrun{0};
    std::atomic<uint64_t> patches_sent{0}, patches_unlike{0};  // replicas had another cell than the one before

    static void add(std::atomic<uint64_t>& counter, uint64_t n = 1) {
        counter.fetch_add(n, std::memory_order_relaxed);
    }
};

/// What one shard's cells are, kept current by every change.
struct ShardCells {
    std::atomic<int64_t> keys{0};  // that exist (expired ones that nobody removed yet included)
    std::atomic<int64_t> tombstones{0};
    std::atomic<int64_t> with_expiry{0};
    std::atomic<int64_t> with_siblings{0};     // more values than one
    std::atomic<int64_t> bytes{0};             // of keys and cells
    std::atomic<uint64_t> merges{0};           // changes that no command of this node has made
    std::atomic<int64_t> tombstone_bytes{0};   // of `bytes`
    std::atomic<int64_t> foreign_since_ms{0};  // since when there has been data of a shard that isn't ours
    std::atomic<Stamp> replica_lost{0};        // see WriteStamp; set by control/peers/split_watch.h
    OpenReservations reservations;             // under the shard's lock
    DatabaseSizes by_db;
    std::array<std::atomic<int64_t>, kSlotsPerShard> slot_keys{};  // `keys`, by slot % kSlotsPerShard
};

/// What one shard's cells have to come. Under the shard's lock but for the atomics.
struct ShardDues {
    DueIndex tombstones;  // by the time of the deletion
    DueIndex expiries;
    std::vector<DueIndex::Ref> fresh;      // tombstones whose cells are still in memory
    std::atomic<uint32_t> fresh_count{0};  // of them
    int64_t counted_bytes = 0;             // as part of the store's memory
};

class ClusterCore {
  public:
    ClusterCore(NodeId self, ActorId actor, std::string datacenter);
    ~ClusterCore();

    const NodeId self;
    const ActorId actor;
    const std::string datacenter;

    StampClock stamps;
    KeyPlacement placement;
    MerkleForest forest;  // of the keys that all owners keep
    MerkleForest& forest_of(Copies copies) {
        return copies == kAllOwners ? forest : placement.kind(copies)->forest;
    }
    uint64_t slot_hash_of_all_keys(SlotId slot) const {
        uint64_t hash = forest.slot_hash(slot);
        for (const auto& kind : placement.kinds()) hash ^= kind->forest.slot_hash(slot);
        return hash;
    }
    ClusterCounters counters;
    /// The `databases` directive. Set before the data is loaded.
    unsigned databases = 1;
    /// The bus version that every member is known to speak, or 0 (control/peers/version_gate.h).
    std::atomic<uint16_t> common_bus_version{0};
    /// May clients use databases other than 0 (control/peers/version_gate.h)?
    std::atomic<bool> databases_enabled{false};
    /// Every member is known to have bus_since::kOrigins, so cells may have all the forms that it lists.
    std::atomic<bool> members_read_origins{false};
    /// Every node understands a SCAN cursor with a position (cluster/wire/scan_cursor.h).
    std::atomic<bool> scans_within_slots{false};
    /// Every member is known to understand Coordinators::grown.
    std::atomic<bool> members_have_transactions{false};
    SwapState swaps;
    /// Of a cell of so many bytes replicas are sent what a write has changed in it. Set before the node serves.
    size_t least_patched = 2048;
    /// A foreign shard with so many cells is compared with its owners before its keys are offered.
    int64_t least_compared_foreign_cells = 256;
    /// Writes that nobody waits for make a link send once in so many ms at most. Set before the node serves.
    int64_t coalesce_ms = 5;
    /// A collection of this weight goes into pages (repl/paged/paged_cell.h).
    uint64_t least_paged = 2048;
    /// Patches in linearizable entries need the same `least_paged` on all nodes. Only the simulator varies it.
    bool pages_like_its_peers = true;
    /// It leaves them below this one.
    uint64_t least_kept_paged() const { return least_paged / 4; }
    /// Beyond that, 256 KB, it's heavy: repair doesn't send it whole (collection_fetch.h).
    uint64_t most_light_weight() const { return 128 * least_paged; }
    /// The same for a whole cell that a write has made, 1 MB: moving it aside costs the writes behind it a wait.
    uint64_t most_written_bytes() const { return 4 * most_light_weight(); }
    /// A replica applies larger deltas on a background thread. Set before the node serves.
    size_t max_direct_delta_bytes = 64 << 10;
    std::atomic<uint64_t> paged_cells{0};  // ever, under this actor: names their pages
    DeltaBacklog deltas;
    CellTransfers transfers;
    const std::unique_ptr<PageSnapshots> snapshots;
    std::array<ShardCells, kShards> cells;
    std::array<ShardDues, kShards> dues;
    /// Until this monotonic time the shard can't move, because its only copy is damaged (control/levels/joint_move.h).
    std::array<std::atomic<int64_t>, kShards> stranded_until_ms{};
    EvictionsUnderWay evictions;
    ActorHistory actors;
    WriteSources sources;
    ReadLeases leases;
    BackingPromises promises{self, actor};
    BackingAnswers backers{self, actor};
    /// Set by control/peers/split_watch.h. It is 0 without backing.
    std::atomic<Stamp> split_began{0};
    DoubtedNodes doubted;
    LoopActivity loops;
    ScriptKills script_kills;
    std::atomic<DiskState> disk{DiskState::healthy};  // set by node/local/core/disk_health.h
    DeadlineExtensions extensions;
    SwitchRequest switch_request;
    /// A ring that this node founds under `cluster-coordinators auto` is provisional. Only tests vary it.
    bool founds_provisional_ring = true;
    ChangedKeys changed_keys;
    PinnedCopies pinned_copies;
    LostRecords lost_records;
    /// Set with all shards locked, and cleared at any time. The observer outlives all writes.
    std::atomic<CellObserver*> observer{nullptr};
    TrackingPeers tracking_peers{changed_keys};
    const std::unique_ptr<ReapingRounds> rounds;
    /// The consensus groups. None may be used while the node is loading.
    const std::unique_ptr<GroupTable> groups;
    std::atomic<int64_t> lock_tables{0};  // in all shards
    const std::unique_ptr<TransactionState> transactions;
    bool has_lock_tables() const { return __builtin_expect(lock_tables.load(std::memory_order_relaxed) != 0, 0); }

    /// Has this node no cell at all?
    bool is_empty() const;
    /// Adds up all shards.
    int64_t tombstone_bytes() const;

    // ---- topology
    std::shared_ptr<const Topology> topology() const;
    uint64_t topology_version() const { return version_.load(std::memory_order_acquire); }
    void publish(std::shared_ptr<Topology> topology);
    /// A worker uses this topology and has finished what it began under older ones
    /// (node/peers/handover_gate.h). From its first call until it's gone, seen_by_all() asks for it.
    void worker_sees(const void* worker, uint64_t version);
    void worker_gone(const void* worker);
    bool seen_by_all(uint64_t version) const;

    // ---- what holds for keys by their prefix (null: nothing special)
    std::shared_ptr<const KeyPolicies> key_policies() const;
    void set_key_policies(std::shared_ptr<const KeyPolicies> policies);
    /// Raised by each set_key_policies().
    uint64_t key_policies_version() const { return policies_version_.load(std::memory_order_acquire); }

    // ---- settled shards (invariant 2): may this node's own copy be trusted by itself?
    bool settled(ShardId shard) const {
        return (settled_[shard / 64].load(std::memory_order_acquire) >> (shard % 64) & 1) != 0;
    }
    /// ... and may it decide by it? Whoever did meanwhile has left the shard to this node (take_over.h).
    bool taken(ShardId shard) const {
        return (taken_[shard / 64].load(std::memory_order_acquire) >> (shard % 64) & 1) != 0;
    }
    ShardSet settled_shards() const { return shards_of(settled_); }
    ShardSet taken_shards() const { return shards_of(taken_); }
    /// Since when; monotonic.
    int64_t taken_since_ms(ShardId shard) const { return since_ms_[shard].load(std::memory_order_relaxed); }
    /// As if it had been taken now: its writes ask a quorum first for a while longer.
    void prolong_take_over(ShardId shard, int64_t now_ms) { since_ms_[shard].store(now_ms, std::memory_order_relaxed); }
    void settle(ShardId shard);
    /// Nothing happens when anything was unsettled after that count was read.
    void take(ShardId shard, int64_t now_ms, uint64_t unsettle_count);
    void unsettle(ShardId shard);
    void unsettle_all();
    /// No shard is taken any more, but all stay settled.
    void give_up_shards();
    /// Unsettles all when a loop of this node has stood still since the last call (`pauses` counts that):
    /// others may have taken over meanwhile. Alone there is nobody who could.
    void distrust_after_pauses(uint64_t pauses, size_t members) {
        if (__builtin_expect(seen_pauses_.load(std::memory_order_acquire) == pauses, 1)) return;
        if (members > 1) unsettle_all();
        seen_pauses_.store(pauses, std::memory_order_release);  // last: who sees it trusts what is taken
    }
    /// As MemberFacts::unsettled has it: what isn't taken.
    std::string unsettled_bits() const;
    /// Raised by each unsettle: an exchange that began before doesn't settle.
    uint64_t unsettle_count() const { return unsettles_.load(std::memory_order_acquire); }

    /// Has this node, after its start, heard from so many others that a quorum is to be had? Until then
    /// clients are told to try again rather than that too few replicas are up.
    bool gathered() const { return gathered_.load(std::memory_order_acquire); }
    void set_gathered() { gathered_.store(true, std::memory_order_release); }

    // ---- was this node held for down (doubted_nodes.h)?
    /// Sets the incarnation that this node gossips. A higher one means that the node was suspected, so it
    /// must catch up unless it has missed nothing.
    void set_incarnation(uint64_t incarnation, bool has_missed_nothing = false);
    /// Somebody did, in this incarnation; the control plane has to refute it.
    void hear_doubt(uint64_t incarnation);
    uint64_t heard_doubt_of() const { return heard_doubt_of_.load(std::memory_order_acquire); }
    /// How often: what was decided before the last time is no decision any more.
    uint64_t doubts_heard() const { return doubts_heard_.load(std::memory_order_acquire); }

    // ---- the latest epoch of this cluster's ring that anybody spoke of: writes by an older one don't count
    void hear_epoch(uint64_t cluster_id, uint64_t epoch);
    uint64_t epoch_heard() const { return epoch_heard_.load(std::memory_order_acquire); }

    /// What this node holds of a shard and isn't to keep: all of one that it doesn't own, else the keys of
    /// which others keep the copies.
    struct Foreign {
        int64_t cells = 0, bytes = 0;
    };
    Foreign foreign(const RingTable& ring, ShardId shard) const;
    /// Bytes of it in all shards. As to its own shards, as of the last note_foreign_in_own().
    uint64_t foreign_bytes(const RingTable& ring) const;
    void note_foreign_in_own(int64_t bytes) { foreign_in_own_bytes_.store(bytes, std::memory_order_relaxed); }

  private:
    using AtomicWords = std::array<std::atomic<uint64_t>, kShards / 64>;
    static ShardSet shards_of(const AtomicWords& words) {
        ShardSetWords copy;
        for (size_t i = 0; i < words.size(); ++i) copy[i] = words[i].load(std::memory_order_acquire);
        return std::bit_cast<ShardSet>(copy);
    }

    mutable std::mutex mutex_;  // also of changes to what is settled and taken
    std::shared_ptr<const Topology> topology_;
    std::map<const void*, uint64_t> seen_;  // topology versions, by worker
    std::atomic<uint64_t> version_{0};
    std::shared_ptr<const KeyPolicies> policies_;
    std::atomic<uint64_t> policies_version_{0};
    AtomicWords settled_{}, taken_{};
    std::array<std::atomic<int64_t>, kShards> since_ms_{};
    std::atomic<uint64_t> unsettles_{0};
    std::atomic<int64_t> foreign_in_own_bytes_{0};
    std::atomic<bool> gathered_{false};
    std::atomic<uint64_t> seen_pauses_{0};
    uint64_t incarnation_ = 0;
    std::atomic<uint64_t> heard_doubt_of_{0}, doubts_heard_{0};
    std::atomic<uint64_t> epoch_heard_{0};
};

}  // namespace torc
