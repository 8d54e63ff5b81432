// A read that has run here and waits for R - 1 other replicas to say that they have the same (their digest
// over the command's keys is ours). One that has something else makes the command run again, after a join.
// If this node lacked nothing, the first reply stands, because it is no newer than the replies behind it.
// Otherwise the second reply counts, or TRYAGAIN if a later write of the connection has passed the read.
// Replicas that hold a read lease are always asked, so that their own reads show nothing older afterwards.
#pragma once

#include <boost/container/small_vector.hpp>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>

#include "bus/bus_op.h"
#include "bus/packed_commands.h"
#include "node/leaderless/quorum/read_quorum.h"
#include "node/local/clients/reply_queue.h"

namespace torc {

struct PeerLayer;

/// While it lives, a connection's writes to the shard wait: the reply of a read before them isn't sure yet.
class ReadUnderWay {
  public:
    /// In place of the shard, for a read that may see keys of several. All writes wait for it.
    static constexpr ShardId kAnyShard = kShards;
    /// In place of the shard, for a read that no write waits for.
    static constexpr ShardId kNoShard = kShards + 1;

    ReadUnderWay(std::shared_ptr<ReplyQueue> replies, ShardId shard);
    ReadUnderWay(ReadUnderWay&&) noexcept = default;
    ~ReadUnderWay();

    /// The same without one, for who keeps many. `client` null: it's gone.
    static void begin(ClientCore* client, ShardId shard);
    static void end(ClientCore* client, ShardId shard);

  private:
    std::shared_ptr<ReplyQueue> replies_;  // null: moved on
    ShardId shard_;
};

/// Is an answer to be expected soon? Who is suspected may stand still: another one is asked then.
bool answers(const PeerLayer& peers, NodeId node);

class DigestOp final : public BusOp {
  public:
    struct Read {
        ShardId shard = 0;
        Consistency level = Consistency::quorum;
        bool sloppy = false;  // as in ConsistencyLevels
        bool resp3 = false;
        bool may_see_other_shards = false;
        bool skipped_coordinator = false;  // as in FirstRead
        bool followed_repair = false;      // as in FirstRead
        bool has_other_replicas = false;  // some keys have, so it must run again to be split by slot
        boost::container::small_vector<std::string, 1> keys;
        uint64_t digest = 0;  // of this node's copies of them
        uint64_t merges = 0;  // as in FirstRead
        std::optional<uint64_t> other_writes;  // as in FirstRead
        PackedCommands command;
        int64_t begun_ns = 0;  // LoopClock::now_ns() when it had run
    };
    /// `reply`: its place in the queue, where it is already.
    DigestOp(PeerLayer& peers, Read read, const std::shared_ptr<ReplyQueue>& replies, uint64_t reply);

    /// True when it's over at once: nobody can be asked.
    bool start();
    /// In place of start(): these have been asked before (read_group.h).
    struct Sent {
        NodeId node = 0;
        bool waiting = false;  // else it has the same
    };
    void go_on(std::span<const Sent> sent);

    /// To a question of before: it has the same.
    bool on_ack(NodeId from, const AckMessage& ack) override;
    bool on_read_reply(NodeId from, const ReadReply& reply) override;
    bool on_peer_lost(NodeId peer) override;
    bool on_tick(int64_t now_ms) override;
    bool on_deadline() override;

  private:
    struct Asked {
        NodeId node = 0;
        size_t place = 0;
        int64_t asked_ns = 0;
        bool waiting = false;
        bool hedge = false;  // asked since others were slow
    };
    /// Asks the best replica that hasn't been asked. False when there's none.
    bool ask_one();
    bool ask(size_t place);
    bool is_asked(NodeId node) const;
    void ask_lease_holders();
    bool is_met() const;
    void count_by_present_ring();
    void answer_if_met();
    /// For somebody who answers.
    bool waits() const;
    bool over();
    /// Runs the read again, after the replicas' copies have been merged.
    void run_again();

    PeerLayer& peers_;
    Read read_;
    const ReplyTicket ticket_;
    ReadUnderWay under_way_;
    std::shared_ptr<const ShardPlan> plan_;
    ReadQuorum quorum_;
    boost::container::small_vector<Asked, 2> asked_;
    int64_t asked_ms_ = 0;
    bool answered_ = false;
};

}  // namespace torc
