// The reads of one turn that wait for the same replicas to say that they have the same, as one operation: for
// reads what write_group.h is for writes. Each has a number of its own, one behind the other, and says which
// digest is expected, so that a replica acknowledges them in runs.
//
// Besides the holders of read leases, any replica will do: the first read of a turn chooses, and the others ask where they ask anyway. A read
// that something happens to (another digest, a lost link, silence, a new ring) goes on by itself from where it is,
// as a DigestOp (digest_op.h), and what is still said to its old number reaches it there.
//
// Thread rule: its worker's.
#pragma once

#include <boost/container/small_vector.hpp>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "bus/bus_op.h"
#include "bus/op_table.h"
#include "bus/packed_commands.h"
#include "commands/args.h"
#include "node/leaderless/quorum/digest_op.h"
#include "node/leaderless/quorum/read_quorum.h"
#include "node/local/clients/reply_queue.h"

namespace torc {

struct PeerLayer;
struct ClientCore;

class ReadGroup final : public BusOp {
  public:
    /// By the plan of its first read.
    ReadGroup(PeerLayer& peers, std::shared_ptr<const ShardPlan> plan, Consistency level);

    /// May a read be one of a group? Where replicas are away, far or about to change it asks by itself, and
    /// so it does when it's long.
    static bool suits(const ShardPlan& plan, Args args);
    /// Are there links to those it would ask, and do they understand it?
    bool can_ask() const;
    /// May a read by a plan that suits be one of this group?
    bool takes(const ShardPlan& plan, Consistency level) const;
    /// The next read, of one key. `reply`: its place in the client's queue, where it is already.
    void add(ClientCore& client, ShardId shard, Args args, std::string_view key, uint64_t digest,
             uint64_t reply, std::optional<uint64_t> other_writes);
    /// Hands all of it to the links; nothing is added any more. True when it's over.
    bool send();

    bool on_ack(NodeId from, const AckMessage& ack) override;
    bool on_read_reply(NodeId from, const ReadReply& reply) override;
    bool on_peer_lost(NodeId peer) override;
    bool on_tick(int64_t now_ms) override;
    bool on_deadline() override;

  private:
    static constexpr size_t kMostTargets = 6;
    static constexpr size_t kMostBytes = 1024;  // of a command

    struct Read {
        uint64_t reply = 0;
        uint64_t digest = 0;
        uint64_t merges = 0;   // as in FirstRead
        std::optional<uint64_t> other_writes;  // as in FirstRead
        uint64_t alone = 0;    // number of the DigestOp that it has become; 0: it's one of the group
        uint32_t command = 0;  // where it begins in commands_
        uint32_t key = 0;      // where it begins in messages_
        uint32_t key_size = 0;
        ShardId shard = 0;
        uint8_t client = 0;  // in clients_
        uint8_t heard = 0;   // a bit for each of targets_: nothing more is to come from it
        bool resp3 = false;

        ShardId shard_to_guard() const { return other_writes ? ReadUnderWay::kNoShard : shard; }
    };

    bool holds_lease(const Replica& replica) const;
    bool is_of_older_ring() const;
    uint8_t all() const { return static_cast<uint8_t>((1u << targets_.size()) - 1); }
    /// 0 for who wasn't asked.
    uint8_t bit_of(NodeId node) const;
    /// From here on the read is a DigestOp, which is told what has happened. `what`: see Coordinator::step().
    template <class What>
    void go_alone(Read& read, What what);

    PeerLayer& peers_;
    const std::shared_ptr<const ShardPlan> plan_;
    ReadQuorum quorum_;  // as it will be when all targets have answered
    bool sent_ = false;
    uint32_t missing_ = 0;  // answers, of all targets to all reads
    boost::container::small_vector<NodeId, 2> targets_;
    boost::container::small_vector<Read, 4> reads_;
    boost::container::small_vector<std::shared_ptr<ReplyQueue>, 2> clients_;
    std::string messages_;  // as they stand in a frame
    PackedCommands commands_;
    const int64_t born_ns_;
};

}  // namespace torc
