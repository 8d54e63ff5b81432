// Before a command runs on what may be a stale copy: other replicas' cells of its keys are fetched and joined
// into this node's, and replicas that turned out to be behind are brought up to date before the reply leaves,
// so that reads never go back in time (invariant 2).
//
// Where this node's own copy of a key is damaged it counts for nothing: a quorum of the others is joined, or
// all of them where they are fewer than that, and only what they have takes its place (invariant 11).
//
// Of cells in pages only the heads are fetched: where they differ, the reconciler does the rest.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "bus/bus_op.h"
#include "node/leaderless/quorum/read_quorum.h"
#include "node/local/clients/reply_queue.h"

namespace torc {

class Reconciler;
struct PeerLayer;
struct CommandSpec;

struct JoinTerms {
    Consistency level = Consistency::quorum;
    /// The level has to be met (a read), else the command gets -NOREPLICAS; a write goes on with what it has.
    bool must = true;
    /// For a write: the level has to be met all the same, but the write doesn't wait for read repair.
    bool needs_level = false;
    /// Suspects aren't waited for.
    bool skips_suspects = false;
    /// Beyond the level, whoever isn't even suspected is waited for, for a while.
    bool all_alive = false;
    /// This node's own copy is no answer; a command that must do without the others' gets -CORRUPT.
    bool own_damaged = false;
    /// The other replicas' cells are merged even if the log fails.
    bool merges_unlogged = false;
    /// The command gets -NOREPLICAS if a write may be only on replicas and former replicas that don't answer.
    bool needs_former_replicas = true;
};

class JoinOp final : public BusOp {
  public:
    /// `client` is paused until it's over: then ClusterClient::joined is set and it's woken.
    JoinOp(PeerLayer& peers, Reconciler& reconciler, ClientCore& client, ShardId shard, std::vector<std::string> keys,
           JoinTerms terms);

    /// True when it's over at once: nobody need be asked.
    bool start();

    bool on_read_reply(NodeId from, const ReadReply& reply) override;
    bool on_ack(NodeId from, const AckMessage& ack) override;
    bool on_peer_lost(NodeId peer) override;
    bool on_tick(int64_t now_ms) override;
    bool on_deadline() override;
    /// After a swap of databases, the command would use other cells than those that were read.
    bool delays_handover(int64_t since_ns) const override;

  private:
    enum class Phase : uint8_t { collecting, reading, merging, repairing, over };
    /// A repair is lost if the link broke or the replica was overloaded, so that another attempt may succeed.
    enum class RepairResult : uint8_t { confirmed, unconfirmed, lost };
    struct Answer {
        NodeId node = 0;
        size_t place = 0;
        bool waiting = false;
        bool repairing = false;
        std::string changes;
        std::vector<std::string> in_pages = {};  // keys that it was sent deltas of, or is to be reconciled in
        bool lacks_more = false;                 // than it was sent
        bool is_up_to_date = false;              // it had the merged cells, or has confirmed its repair
        bool must_reconcile_again = false;       // at the next tick
    };
    void find_needed_former_replicas();
    bool add_next_owners();
    bool ask_former_replicas();
    bool on_former_reply(NodeId from, std::string_view changes);
    bool ask_replicas();
    Answer* answer_of(NodeId node);
    bool met() const { return terms_.must ? quorum_.suffices() : quorum_.finds_earlier_writes(); }
    /// Another replica has shown a heavy collection that isn't here yet: not even a write goes on then.
    bool is_behind() const { return lacks_heavy_ && (fetching_ != 0 || fetch_failed_); }
    bool enough() const;
    bool awaits_live_replica() const;
    bool may_merge_unlogged() const;
    void ask(bool only_healthy = false);
    bool healthy_replicas_suffice() const;
    void own_is_damaged();
    bool finish(bool met);
    void merge();
    void merge_without_room(std::vector<std::string> words);
    void end_for_disk_fault();
    void heal(std::vector<std::string> words);
    void ask_others();
    void run(const CommandSpec* spec, const std::vector<std::string>& words);
    /// Calls `then` with this node's cells of the keys, if they can be read.
    template <class Then>
    void read_own_cells(Then then);
    void merged();
    void not_merged();
    using Cells = std::map<std::string_view, std::string_view>;  // by key
    void find_newer_replica(const Cells& mine);
    /// False when there's nothing to be fetched.
    bool fetch_behind_heads(const Cells& mine);
    void repair(const Cells& mine);
    void repair(Answer& answer, const Cells& mine);
    void reconcile(Answer& answer);
    void on_reconciled(Answer& answer, bool good);
    void end_repair(Answer& answer, RepairResult result);
    void repair_unread_replicas();
    bool quorum_is_up_to_date() const;
    bool would_show_unconfirmed_cells() const;
    bool awaits_newer_ring() const;
    bool finish_if_repaired();

    PeerLayer& peers_;
    Reconciler& reconciler_;
    const std::shared_ptr<ReplyQueue> client_;  // tells whether it's still there
    const ShardId shard_;
    const std::vector<std::string> keys_;
    JoinTerms terms_;
    const bool sloppy_;  // as in ConsistencyLevels
    const int64_t born_ns_;
    int64_t answered_ms_;  // monotonic: the latest cells are of that time
    const uint64_t pauses_;  // Fencing::pauses() when it began
    std::shared_ptr<const ShardPlan> plan_;
    ReadQuorum quorum_;
    Phase phase_ = Phase::collecting;
    std::vector<Answer> former_;  // of owners that may still have to hand the keys off; no quorum counts them
    std::vector<Answer> answers_;
    bool has_fetched_ = false;  // what stands behind heads
    NodeId newer_replica_ = 0;
    unsigned fetching_ = 0;
    bool fetch_failed_ = false, lacks_heavy_ = false;
    int64_t repairing_since_ms_ = 0;  // monotonic
    std::string cells_for_unread_;    // the merged cells, as changes
    bool has_repaired_unread_ = false;
};

}  // namespace torc
