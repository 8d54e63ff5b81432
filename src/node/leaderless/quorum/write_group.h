// The writes of one turn that go to the same replicas, as one operation: what a replicated write costs beyond
// its change is paid once a turn. Each has a number of its own, one behind the other, so that a replica
// acknowledges them in runs, and each reply leaves when its own write has met the level.
//
// That's for as long as all goes well. A write that something happens to (a refusal, a lost link, silence,
// another ring) goes on by itself from where it is, as a WriteOp (write_op.h), and what is still said to its
// old number reaches it there.
//
// Only the replicas that the replies wait for get the writes at once. The others get those of several turns
// together (PeerLinks::send_coalesced), which spares them most of their wake-ups.
//
// Thread rule: its worker's.
#pragma once

#include <array>
#include <boost/container/small_vector.hpp>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "bus/bus_op.h"
#include "bus/op_table.h"
#include "keyspace/cluster_state/shard_plan.h"
#include "node/leaderless/quorum/batches.h"
#include "node/leaderless/quorum/write_op.h"
#include "node/local/clients/reply_queue.h"

namespace torc {

class WriteAcks;

class WriteGroup final : public BusOp {
  public:
    /// By the plan of its first write. `expected`: the size of an earlier group, for which room is reserved.
    WriteGroup(PeerLayer& peers, Reconciler& reconciler, const ShardPlan& plan, const WriteOp::Terms& terms,
               const WriteGroupSize& expected, SlowReplicas& slow);
    WriteGroupSize size() const { return {writes_.size(), messages_.size(), kept_.size()}; }

    /// Is there anything to be had from a group? Where replicas are away or about to change there isn't.
    static bool suits(const ShardPlan& plan, size_t bytes);
    /// May a write of so many bytes, by a plan that suits, be one of this group?
    bool takes(const ShardPlan& plan, const WriteOp::Terms& terms, size_t bytes) const;
    /// True if all other replicas of the plan speak at least this version of the bus.
    static bool all_speak(const PeerLayer& peers, const ShardPlan& plan, uint16_t version);
    /// Is this node's own copy enough for the level? Then nobody waits for an answer.
    bool is_met_at_once() const { return is_met_at_once_; }
    /// True if that node is one of the other replicas, and all of them understand receipts.
    bool carries_receipts_for(NodeId origin);
    /// The next write. `reply`: its place in the client's queue, unless the level is met at once. `seen` and
    /// `receipt`: see MergeMessage.
    void add(ClientCore& client, ShardId shard, std::string_view changes,
             std::optional<std::string_view> seen, std::string_view receipt, uint64_t reply);
    /// The same with patches in place of large cells. `whole`: kept for who can't use them.
    void add_patched(ClientCore& client, ShardId shard, std::string_view patched, std::string_view whole,
                     uint64_t reply);
    /// Hands all of it to the links; nothing is added any more. True when it's over.
    bool send();

    bool on_ack(NodeId from, const AckMessage& ack) override;
    bool on_peer_lost(NodeId peer) override;
    bool on_tick(int64_t now_ms) override;
    bool on_deadline() override;
    bool delays_handover(int64_t since_ns) const override;

  private:
    static constexpr size_t kMostTargets = 6;
    static constexpr size_t kMostBytes = 256 * 1024;
    static constexpr size_t kMostKept = 4 << 20;

    struct Write {
        uint64_t reply = 0;
        uint64_t alone = 0;           // number of the WriteOp that it has become; 0: it's one of the group
        uint32_t begin = 0, end = 0;  // of its changes in messages_
        uint32_t kept_begin = 0, kept_size = 0;  // of its whole cells in kept_, if those changes are patches
        ShardId shard = 0;
        uint8_t client = 0;  // in clients_
        uint8_t heard = 0;   // a bit for each of targets_: nothing more is to come from it
        bool answered = false;
        bool is_blind = false;
    };
    struct Target {
        NodeId node = 0;
        size_t place = 0;   // of the replica in the first write's plan
        uint64_t link = 0;  // by which it answers; 0: it hasn't yet
        bool is_awaited = false;  // else its messages are coalesced with later ones
        uint16_t answers = 0;
        WriteWindows::Share share = {};  // until it has answered all writes
    };
    /// A connection's writes, one behind the other.
    struct From {
        std::shared_ptr<ReplyQueue> replies;
        std::shared_ptr<WriteAcks> writes;
        std::shared_ptr<ReplicaAcks> acks;             // who has acknowledged all of them
        std::array<uint16_t, kMostTargets> missing{};  // acknowledgements, by target
    };

    uint8_t bit_of(const Target& target) const {
        return static_cast<uint8_t>(1u << (&target - targets_.data()));
    }
    /// Its message is the last of messages_.
    void add_write(ClientCore& client, ShardId shard, size_t bytes, uint64_t reply);
    std::string changes_of(const Write& write) const;
    std::optional<std::string> seen_of(const Write& write) const;
    uint64_t next_number() const { return number + writes_.size(); }
    void choose_awaited();
    bool is_met_by(uint8_t acked) const;
    bool waits_for_lease_holder(uint8_t acked) const;
    bool is_of_older_ring() const;
    /// This target is no reason any more not to count the client's writes as being there.
    void covered(From& from, const Target& target);
    /// From here on the write is a WriteOp, which is told what has happened. `what`: see Coordinator::step().
    template <class What>
    void go_alone(Write& write, What what);

    PeerLayer& peers_;
    Reconciler& reconciler_;
    SlowReplicas& slow_;
    const WriteOp::Terms terms_;
    bool sent_ = false;
    bool is_met_at_once_ = false;
    std::optional<bool> takes_receipts_;  // looked up when it is first needed
    uint32_t missing_ = 0;  // answers, of all targets to all writes
    boost::container::small_vector<Target, 2> targets_;
    Quorum quorum_;  // this node's own copy is counted
    boost::container::small_vector<Write, 4> writes_;
    boost::container::small_vector<From, 2> clients_;
    std::string messages_;  // the merges, as they stand in a frame
    std::string kept_;
    const uint64_t epoch_;
    const int64_t born_ns_;
    int64_t first_met_ns_ = 0;  // when the first write had enough acknowledgements for its level
    const std::shared_ptr<const void> lease_mark_;  // LeaseGrantor::begin_write()
    const uint64_t pauses_, doubts_;  // those of the coordinator when it began
};

}  // namespace torc
