// Keeping copies equal, shard by shard, in the background: one per worker, for the shards that are its part.
//
//   settle       a shard whose copy may lack writes is compared with all other owners that are there, and
//                with so many that every acknowledged write is among what they hold; then it's settled
//                (invariant 2). So are shards that a moving ring gives to this node filled.
//   anti-entropy each owned shard is compared with another owner every anti-entropy-interval
//   hand-off     data that isn't ours to keep (a stand-in's for an owner that was down, or from before a
//   move)
//                goes to those who keep it, and from here when all of them have it (invariants 10, 15). What
//                they don't take from a node outside of the ring, since it may have been deleted long ago,
//                stays
//   expiry       keys whose time has passed are deleted, by the node that coordinates them
//
// Comparisons and hand-off skip linearizable keys (docs/internals/linearizable.md).
//
// On its worker's thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_set>
#include <vector>

#include "node/leaderless/cleanup/expirer.h"
#include "node/leaderless/cleanup/reaper.h"
#include "node/leaderless/cleanup/trimmer.h"
#include "node/leaderless/repair/backer_fetch.h"
#include "node/leaderless/repair/catch_up.h"
#include "node/leaderless/repair/exchanges.h"
#include "node/leaderless/repair/handoff_comparison.h"
#include "node/leaderless/repair/handoff_walk.h"
#include "node/leaderless/repair/lease_verifier.h"
#include "node/leaderless/repair/table_repair.h"
#include "node/leaderless/transfer/cell_copy.h"
#include "node/peers/peer_layer.h"

namespace torc {

class ShardSync {
  public:
    ShardSync(WorkerCore& worker, PeerLayer& peers, Reconciler& reconciler);
    ~ShardSync();

    void on_timer();
    void end_turn() {
        backer_fetch_.end_turn();
        if (__builtin_expect(cleanup_pace_.is_awake(), 0)) clean_up();
    }

    /// A key whose context has grown long was written.
    void want_trim(std::string key) { trimmer_.want(std::move(key)); }

    Exchanges& exchanges() { return exchanges_; }
    CatchUp& catch_up() { return catch_up_; }
    LeaseVerifier& lease_verifier() { return lease_verifier_; }

    /// How a repair of one shard ended.
    struct Repaired {
        ShardId shard = 0;
        uint64_t root = 0;                // of our copy, at the end
        bool complete = false;            // every other owner was compared with
        uint64_t sent = 0, received = 0;  // keys
    };
    /// TORC.REPAIR: compares the shard with all its other owners as soon as possible, one after another.
    void want_repair(ShardId shard, std::function<void(const Repaired&)> done);
    /// Any thread: of our shards with other owners, those that differed when last compared; and when
    /// (monotonic clock) the one was last compared whose turn was longest ago. 0: there are none.
    unsigned divergent() const { return divergent_.load(std::memory_order_relaxed); }
    int64_t oldest_comparison_ms() const { return oldest_comparison_ms_.load(std::memory_order_relaxed); }

  private:
    /// After what failed, or had nobody to go to.
    static constexpr int64_t kRetryMs = 300;
    /// In place of unsettle_count(), of a comparison that a repair wants.
    static constexpr uint64_t kProvesNothing = UINT64_MAX;

    class HandOffOp;
    /// A pass over a shard that offers its foreign keys to those who keep them.
    struct HandoffPass {
        HandoffWalk walk;
        std::vector<Copies> kinds;  // of the keys that it offers
        int64_t bytes = 0;          // of the shard, when it began
        bool has_offered = false, has_met_linearizable = false;
        bool awaits_damaged_records = false;  // forget_damaged() has asked the disk for them
    };
    struct ShardState {
        std::map<NodeId, int64_t> compared_ms;  // with whom, since the copy was unsettled or gained
        uint64_t unsettles = 0;                 // ClusterCore::unsettle_count() when they began
        int64_t begun_ms = 0;                   // and when that was
        int64_t last_ms = 0;                    // any comparison
        int64_t retry_ms = 0;                   // not before
        int64_t compare_again_ms = 0;           // until then a handoff begins without a comparison
        unsigned running = 0;
        bool handing_off = false;
        bool equal = true;  // at the last look
        std::unique_ptr<HandoffPass> pass;
        // ---- of a shard that isn't ours: what its owners don't take
        std::unordered_set<uint64_t> kept;  // entry_hash() of key and cell
        uint64_t kept_epoch = 0;            // by this ring: by the next one all is offered again
        int64_t kept_bytes = 0;             // of the shard, when nothing else was left in it
    };

    struct Repair {
        std::vector<NodeId> left;  // still to be compared with
        unsigned failures = 0;     // in a row
        bool skips_next_result = false;  // that comparison began before the repair was asked for
        Repaired result;
        std::vector<std::function<void(const Repaired&)>> done;
    };
    using Goal = Exchanges::Goal;
    CatchUp::Compare compare_at_once(Goal goal);
    void clean_up();
    void start_more();
    bool follows_leader(ShardId shard) const;
    void settle_without_comparing(const ShardSet& ours);
    bool is_left_out(ShardId shard, NodeId owner) const;
    bool would_prove(ShardId shard, const ShardState& state, NodeId owner) const;
    bool start_one(ShardId shard, ShardState& state, int64_t now);
    void ended(ShardId shard, NodeId peer, bool good, bool equal, uint64_t unsettles,
               const ExchangeStats& stats);
    NodeId next_of_repair(ShardId shard);
    void repair_went_on(ShardId shard, NodeId peer, bool good, const ExchangeStats& stats);
    void end_repair(ShardId shard, bool complete);
    void watch_comparisons();
    bool all_there_compared(ShardId shard, const ShardState& state) const;
    bool enough_compared(ShardId shard, const ShardState& state, Copies copies) const;
    void settle_if_proven(ShardId shard, ShardState& state);
    bool wants(ShardId shard, bool ours, const ShardState& state, int64_t now) const;
    bool is_due(const ShardState& state, int64_t now) const;
    bool is_compared_in_time(ShardId shard, const ShardState& state, int64_t now) const;
    std::vector<NodeId> keepers(ShardId shard, Copies copies) const;
    std::vector<Copies> kinds_to_hand_off(ShardId shard) const;
    std::vector<KeyDigest> next_batch(ShardState& state);
    bool compares_before_handoff(ShardId shard, ShardState& state);
    void hand_off(ShardId shard, ShardState& state);
    void end_empty_pass(ShardId shard, ShardState& state);
    void hand_off_ended(ShardId shard, bool good);  // at once again, or after a pause
    void keep(ShardState& state, uint64_t entry);
    void offer_again(ShardState& state, uint64_t epoch);
    /// What this node held before it came into its ring is known to nobody there: it's compared with all
    /// owners.
    void spread_what_came_along();

    PeerLayer& peers_;
    ClusterCore& cluster_;
    const LocalReplica& local_;
    CellCopy copy_;
    Exchanges exchanges_;
    HandoffComparisons handoff_comparisons_;
    TableDues table_dues_;
    Reaper reaper_;
    Trimmer trimmer_;
    Expirer expirer_;
    CleanupPace cleanup_pace_;
    CatchUp catch_up_;
    BackerFetch backer_fetch_;
    LeaseVerifier lease_verifier_;
    TableRepair table_repair_;
    std::vector<ShardState> shards_;
    unsigned running_ = 0;
    unsigned handing_off_ = 0;  // batches
    size_t handed_bytes_ = 0;   // of cells that they have in memory
    unsigned next_shard_ = 0;
    uint64_t spread_in_ = 0;     // the cluster to which what this node held has been shown
    std::map<ShardId, Repair> repairs_;
    const int64_t born_ms_;
    int64_t next_watch_ms_ = 0;
    std::atomic<unsigned> divergent_{0};
    std::atomic<int64_t> oldest_comparison_ms_{0};
};

}  // namespace torc
