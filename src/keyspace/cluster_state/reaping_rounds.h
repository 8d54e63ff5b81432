// GC epochs, called rounds in the code. All members pass through them in step, so that tombstones can be
// purged before the horizon (`early-reaping`; docs/internals/repair.md). They are grace periods, as in
// epoch-based reclamation.
//
// A member begins round n when all have reached n - 1. It has reached n when the work that its threads had
// under way at the beginning has ended, its log is synced, and a file says so. Each frame bears the round
// that its sender had reached, and no cell is taken from a frame below the fence: n - 2, from the beginning
// of n. That shuts out late frames, nodes that have left the ring, and older copies of directories alike.
//
// When all members have confirmed a tombstone to a node that has reached c, none has begun c + 2 yet:
//
//   c + 2   a member at this round has the tombstone on its disk, and sends no older copy any more
//   c + 3   a member at this round waits for no answer that was sent below c + 2
//   c + 4   the fence is c + 2, on the disk too, and what was let in before is merged. The tombstone may go
//
// A member that doesn't own the key has no tombstone to cover a late copy, and may pass that copy on. So
// members report the shards of which they have held foreign cells, and the tombstones of those shards are
// confirmed again.
//
// Thread rule: any thread.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <vector>

#include "bus/bus_message.h"
#include "cluster/ring/ring.h"
#include "cluster/wire/shard_set.h"

namespace torc {

/// The ring's epoch in the upper half, a count within it in the lower.
using Round = uint64_t;

/// The round that a ring's members have reached before its first round begins.
constexpr Round round_zero(uint64_t epoch) {
    return epoch << 32;
}

/// The state that survives a restart.
struct RoundNotes {
    uint64_t cluster_id = 0;
    Round reached = 0;
    Round fence = 0;
    std::vector<NodeId> barred = {};  // RingState::barred: tells the two sides of a fork apart
    friend bool operator==(const RoundNotes&, const RoundNotes&) = default;
};

class ReapingRounds {
  public:
    /// The shortest time between the beginnings of two rounds. Each round costs a member three syncs.
    static constexpr int64_t kMinRoundMs = 400;
    /// See wait_for_leaver(). Longer than the pauses of a hand-off.
    static constexpr int64_t kLeaverMs = 5'000;

    /// Under `auto`, the longest pause for a drained node that hasn't reported the end of its handoff.
    static constexpr int64_t kHandoffPauseMs = 600'000;
    /// Under `auto`, the longest pause for a node that brings keys and hasn't finished its join.
    static constexpr int64_t kJoinPauseMs = 3'600'000;

    ReapingRounds(NodeId self, uint64_t actor) : self_(self), actor_(actor) {}

    /// Call this once, after loading. `is_empty` says that this node has no cells, and thus no deleted ones.
    void open(const std::optional<RoundNotes>& saved, const RingState& ring, bool is_empty);
    /// Call this before any thread uses the ring. It does nothing before open().
    void see(const RingState& ring, bool is_empty);
    /// `early-reaping`. Rounds go on while all members take part.
    void take_part(bool takes_part, bool is_automatic = false);
    /// Under `auto` the node asks for rounds only above `auto_threshold_bytes`, and removes no member.
    bool is_automatic() const { return is_automatic_.load(); }
    /// In bytes of this node's tombstones: about 15,000 of them. Set it before the node serves.
    int64_t auto_threshold_bytes = 1 << 20;
    /// True if rounds would go on after that member has left the ring.
    bool takes_part_with_all_but(NodeId absent) const;
    /// True once this node has taken part or heard of a fence. Until then it sends and saves nothing.
    bool in_use() const { return in_use_.load(); }

    // ---- the fence
    Round reached() const { return reached_.load(); }
    Round fence() const { return fence_.load(); }
    void hear_fence(NodeId from, Round fence);
    /// This node is a member, and may hold values whose deletion the others have forgotten.
    bool is_behind() const;
    /// Returns that member's last report under this ring.
    std::optional<ProgressMessage> report_of(NodeId member) const;
    /// Makes the other members accept this node's cells although it is behind. Deleted keys may come back.
    void pass_fence();
    /// True while this node is joining with cells that it had outside this cluster.
    bool brings_keys() const { return brings_keys_.load(); }
    /// True from an empty restart without a log until all members are in sync. Such a node passes the fence,
    /// but can't refill another.
    bool is_refilling() const { return is_refilling_.load(); }
    void set_refilling(bool is_refilling);

    // ---- going through rounds
    ProgressMessage progress() const;
    void hear(NodeId from, const ProgressMessage& progress);
    /// Returns the current round, or 0. Begins the next one if it is due. `now_ms` is monotonic.
    Round under_way(int64_t now_ms);
    /// Delays the next round by kLeaverMs, because a node that has left the ring is handing off its keys.
    /// Below the fence it would have to keep the keys that were deleted meanwhile, and its drain would never
    /// end.
    void wait_for_leaver();
    /// Under `auto`, keeps all members from purging early for `ms`, until end_pause() for that node, or until
    /// that node, if it is another one, has joined.
    void pause_for(NodeId node, int64_t ms);
    void end_pause(NodeId node);
    /// Each thread calls this once, when the work that it had in flight at the round's beginning has ended.
    void drained(Round round, unsigned threads);
    /// Call this before dropping a foreign cell.
    void note_foreign(ShardId shard);
    /// Returns the state to save after a sync of the log. Returns nothing if it is unchanged, unless `anyway`
    /// is set.
    std::optional<RoundNotes> to_save(bool anyway = false) const;
    /// `foreign`: the shards of which this node holds foreign cells. It must not call this object.
    void saved(const RoundNotes& notes, const std::function<ShardSet()>& foreign);

    // ---- for the reaper
    /// The grace period of a batch of tombstones.
    struct Grace {
        uint64_t era = 0;
        Round from = 0, until = 0;
    };
    enum class Verdict : uint8_t { wait, reap, ask_again };
    /// Call this before the members are asked for tombstones. Returns nothing unless all take part and the
    /// ring isn't moving.
    std::optional<Grace> begin_grace() const;
    /// Schedules the rounds that the tombstones need, once all members have confirmed them.
    void confirmed(Grace& grace);
    Verdict verdict(const Grace& grace, ShardId shard) const;

  private:
    void adopt(const RingState& ring, bool is_empty);
    void pass_fence_if_nothing_merges();
    bool is_willing() const;
    bool all_take_part() const;
    Round reached_by_all() const;
    void note_held(const ShardSet& shards, Round round);

    const NodeId self_;
    const uint64_t actor_;
    mutable std::mutex mutex_;  // also guards changes to the atomics
    std::atomic<bool> in_use_{false}, is_automatic_{false}, brings_keys_{false}, is_refilling_{false};
    std::atomic<Round> reached_{0}, fence_{0};
    bool is_open_ = false, takes_part_ = false;
    RingState ring_;
    uint64_t cluster_id_ = 0;  // of the last ring that belonged to a cluster
    std::vector<NodeId> barred_;
    RoundNotes saved_;

    uint64_t era_ = 0;  // rises when the ring changes or a member restarts
    Round opened_at_ = 0, wanted_ = 0, under_way_ = 0;
    int64_t next_begin_ms_ = 0;
    unsigned drained_threads_ = 0;
    bool is_drained_ = false, has_leaver_ = false;
    struct Pause {
        int64_t ms = 0;
        std::optional<int64_t> since_ms = {};  // under_way() sets it
    };
    std::map<NodeId, Pause> pauses_;
    std::map<NodeId, ProgressMessage> others_;  // members, as heard under this ring

    /// Shards of which this node has held foreign cells: since its last round, in it, and in the one before.
    std::array<ShardSet, 3> held_{};
    std::array<Round, kShards> held_in_{};  // the last round in which any member held foreign cells
};

}  // namespace torc
