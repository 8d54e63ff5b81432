// One write on its way to the other replicas: counts acknowledgements, finds stand-ins for replicas that are
// down or silent, and lets the reply go when the level is met (invariants 3, 6, 10; pitfalls 6, 11).
#pragma once

#include <boost/container/small_vector.hpp>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "bus/bus_op.h"
#include "keyspace/cluster_state/shard_plan.h"
#include "node/local/clients/reply_queue.h"
#include "node/peers/write_windows.h"

namespace torc {

class Reconciler;
struct PeerLayer;
struct ReplicaAcks;

class WriteOp final : public BusOp {
  public:
    struct Terms {
        Consistency level = Consistency::quorum;
        SloppyQuorum sloppy = SloppyQuorum::automatic;

        /// The terms of one write. Under `auto`, fallback replicas count fully for a blind one.
        Terms for_write(bool is_blind) const {
            return {level, is_blind && sloppy == SloppyQuorum::automatic ? SloppyQuorum::yes : sloppy};
        }
        friend bool operator==(const Terms&, const Terms&) = default;
    };
    /// When the write was decided.
    struct Begun {
        int64_t ns = 0;       // LoopClock::now_ns()
        uint64_t pauses = 0;  // Fencing::pauses()
        uint64_t doubts = 0;  // Fencing::times_fenced()
        std::optional<std::string> seen;  // see MergeMessage
        std::shared_ptr<const void> mark;  // LeaseGrantor::begin_write()
        bool lacks_own_backing = false;    // this node's own copy doesn't count yet (Fencing::backs())
    };
    WriteOp(PeerLayer& peers, Reconciler& reconciler, ShardId shard, Terms terms, std::string changes,
            std::shared_ptr<ReplicaAcks> acks, ReplyTicket ticket, Begun begun);

    ~WriteOp() override;

    /// Sends it to everyone.
    void start();
    /// In place of start(): it was sent to these before, by the ring of that epoch (write_group.h).
    struct Sent {
        NodeId node = 0;
        bool waiting = false;  // else it has acknowledged
    };
    void go_on(uint64_t epoch, bool answered, std::span<const Sent> sent);
    /// A replica that says nothing for so long gets a stand-in.
    static constexpr int64_t kSilenceMs = 150;

    bool on_ack(NodeId from, const AckMessage& ack) override;
    bool on_peer_lost(NodeId peer) override;
    bool on_tick(int64_t now_ms) override;
    bool on_deadline() override;
    bool delays_handover(int64_t since_ns) const override { return !answered_ && begun_.ns <= since_ns; }

    /// Could the level be met by whom this node can reach now? If not, `have` and `need` say how far from it.
    static bool possible(const ShardPlan& plan, Terms terms, unsigned& have, unsigned& need);

  private:
    struct Target {
        NodeId node = 0;
        size_t place = 0;  // of the replica in the plan; a stand-in counts for it
        bool stand_in = false;
        bool waiting = false;
        uint8_t reconciled = 0;  // so often
        bool raced = false;      // it has answered `concurrent`, and will never acknowledge this write
        bool objects = false;    // an owner whose answer may hide a race, until it acknowledges
        /// It has answered `elsewhere`, so the write is sent again when this node has a newer ring. That answer
        /// may belong to a send before restart(), and so a further one is accepted.
        bool has_newer_ring = false;
        bool lacks_base = false;  // a stand-in that can't use the deltas, and hasn't been sent their values
        WriteWindows::Share share = {};
    };
    bool has_heard_of_newer_ring() const;
    void send_changes(Target& target, MergeReason reason);
    void send_to(NodeId node, size_t place, bool stand_in);
    void find_stand_in(size_t place);
    void send_again();
    void send_whole(Target& target);
    void reconcile(Target& target);
    bool is_worth_a_copy(const Target& stand_in) const;
    bool on_reconciled(NodeId node, bool good);
    void count(size_t place, bool stand_in);
    void count_own_copy();
    bool has_enough_owners() const;
    bool is_met() const;
    bool counts_stand_ins() const;
    bool is_receiving(const Target& target, int64_t now_ms) const;
    bool is_awaited(const Target& owner) const;
    bool waits_for_lease_holder() const;
    void settle_if_met();
    void on_race(Target& target);
    void give_up();
    bool over();
    /// Since it was sent the ring has changed: acknowledgements have to be counted by the present one.
    bool is_of_older_ring() const;
    void restart();

    // What an acknowledgement looks at comes first, and together.
    PeerLayer& peers_;
    Reconciler& reconciler_;
    const ShardId shard_;
    const Terms terms_;
    bool answered_ = false;
    bool hedged_ = false;
    bool lacks_own_backing_;
    uint64_t epoch_ = 0;  // of the ring that plan_ is by
    Quorum quorum_;  // stand-ins count
    Quorum owners_;  // they don't
    boost::container::small_vector<Target, 3> targets_;
    const std::shared_ptr<ReplicaAcks> acks_;
    const ReplyTicket ticket_;
    const std::string changes_;
    std::shared_ptr<const ShardPlan> plan_;
    int64_t started_ms_ = 0;
    const Begun begun_;
};

}  // namespace torc
