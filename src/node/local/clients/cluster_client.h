// What a clustered node keeps about one connection.
#pragma once

#include <algorithm>
#include <boost/container/small_vector.hpp>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/types.h"
#include "bus/bus_message.h"
#include "cluster/wire/node_id.h"
#include "cluster/wire/shard_set.h"
#include "consensus/position.h"
#include "keyspace/cluster_state/pinned_copies.h"
#include "node/local/clients/paused_clients.h"
#include "node/local/clients/pipeline_order.h"
#include "node/local/clients/request_policy.h"

namespace torc {

/// The replicas that have acknowledged one write.
struct ReplicaAcks {
    struct Replica {
        NodeId node = 0;
        uint64_t link = 0;   // by which it came (PendingOps::answering_link()): to this run of that node
        bool asked = false;  // whether it's on its disk (SyncOp)
        bool synced = false;
    };
    boost::container::small_vector<Replica, 3> replicas;

    uint32_t count() const { return static_cast<uint32_t>(replicas.size()); }
    uint32_t synced() const {
        return static_cast<uint32_t>(std::ranges::count_if(replicas, &Replica::synced));
    }
};

/// Who has acknowledged what a connection wrote on one node: for WAIT and WAITAOF. Shared with the operations
/// that add to them; a write that is over (its operation is gone) no longer counts once there's a later one.
class WriteAcks {
  public:
    using Acks = std::shared_ptr<ReplicaAcks>;

    /// Null: nobody else will ever have it.
    void add(Acks acks) {
        while (over_ < writes_.size() && writes_[over_].use_count() <= 1) writes_[over_++] = nullptr;
        if (2 * over_ >= writes_.size())
            writes_.erase(writes_.begin(), writes_.begin() + static_cast<ptrdiff_t>(std::exchange(over_, 0)));
        writes_.push_back(std::move(acks));
    }
    /// Of the last write.
    const ReplicaAcks* latest() const { return writes_.empty() ? nullptr : writes_.back().get(); }
    /// Replicas that have every write.
    uint32_t least() const { return least_of(&ReplicaAcks::count); }
    /// ... on their disks.
    uint32_t least_synced() const { return least_of(&ReplicaAcks::synced); }
    /// Visits what counts.
    template <class Visit>
    void for_each(Visit visit) const {
        for (const Acks& acks : writes_)
            if (acks.use_count() > 1 || &acks == &writes_.back()) visit(acks);
    }

  private:
    uint32_t least_of(uint32_t (ReplicaAcks::*number)() const) const {
        uint32_t least = UINT32_MAX;
        for_each([&](const Acks& acks) { least = std::min(least, acks == nullptr ? 0 : (*acks.*number)()); });
        return writes_.empty() ? 0 : least;
    }

    boost::container::small_vector<Acks, 2> writes_;
    size_t over_ = 0;  // so many at the front are null, and wait to be erased
};

/// Where the replies to a peer's forward go.
struct ForwardSource {
    uint64_t link = 0;  // 0: the command is no forward
    uint64_t op = 0;
    NodeId origin = 0;   // the sender, if the write may get a receipt (bus/write_receipt.h)
    uint64_t stamp = 0;  // ForwardMessage::stamp

    /// Set in `op` if the sender relays the command for a third node. The bit lies in OpTable's part number.
    static constexpr uint64_t kRelayBit = 1;
    /// The five highest bits of that number are the TraceFlags.
    static constexpr unsigned kTraceShift = 3;
};

/// The connection for which an executor runs a command.
struct CommandSender {
    uint64_t link = 0;    // by which the command came; 0: the connection is on this node
    uint64_t client = 0;  // its id on its own node; 0: there is none, or it isn't known
    bool is_relay = false;  // it stands for a third node's client, and its own node reports the changed keys
};

class CrossShardCommand;
class HoldQueue;
struct LinearizableClient;
struct RoutedSearch;
struct WatchedKeys;

/// The first run of a read that runs again because a digest differed.
struct FirstRead {
    uint64_t merges = 0;       // the sum of ShardCells::merges over its keys
    /// Set if the connection's later writes may pass the read: a hash of the writes that its one key had from
    /// other actors.
    std::optional<uint64_t> other_writes;
    /// It read several keys under a lease that then ended. Read repair could bring a part of a transaction here.
    bool skipped_coordinator = false;
    bool followed_repair = false;  // it lacked no acknowledged write, but it may have shown one in flight
    bool was_current = false;  // the second run has found that it lacked nothing from a quorum
};

/// What TORC.WITH or the forwarding node has asked for. It is set before each such command.
struct RequestOptions {
    uint8_t read_level = ForwardMessage::kDefaultLevel;
    uint8_t write_level = ForwardMessage::kDefaultLevel;
    bool must_join = false;   // what this node has isn't enough, even for a read (a digest differed)
    bool must_watch = false;  // an EXEC: refused where no key is watched (ForwardMessage::watches)
    bool scripts_cross_slots = false;  // a leader has taken back this script, or one before it
    bool relayed = false;     // a forward that mustn't go on to a third node
    int64_t deadline_ms = 0;  // deadline time; what hasn't begun by then isn't run. 0: none
    int64_t arrived_ms = 0;   // monotonic time at which a forward was read
    ForwardSource source = {};
    CommandSender sender = {};
    std::shared_ptr<const ShardSet> walked_shards = nullptr;  // from the prefix kForShards
    std::shared_ptr<FirstRead> first_read = nullptr;
};

struct ClusterClient {
    RequestOptions request;
    uint64_t routed_reply = 0;  // the number that the reply gets in the ReplyQueue, if the command is forwarded
    bool awaits_trace = false;  // MONITOR must show the inside of a forwarded command before the next one
    bool is_large_writer = false;  // its last write on this node was a large message for the replicas

    // ---- the router's result
    /// Set by the router if the command runs on this node as the leader of a consensus group.
    struct Entry {
        GroupId group = 0;
        Term term;                  // term.node is 0 for any other command
        bool is_confirmed = false;  // the node that forwarded it has confirmed the term (Leadership::confirms)
        bool is_set() const { return term.node != 0; }
    } entry;
    std::optional<RequestPolicy> policy;  // of its keys; nothing while no prefix has one
    bool must_hold = false;               // it joins the HoldQueue
    void begin_routing() {
        entry.term.node = 0;
        must_hold = false;
        policy.reset();
    }

    /// What the command has learned from other replicas. It is stale once another node may have coordinated.
    struct Attempt {
        bool joined = false;               // they have answered, and what they had is here
        bool join_failed = false;          // too few have
        bool repair_was_lost = false;      // one of them missed its read repair: it was overloaded, or the link broke
        uint32_t repaired_keys = 0;        // read repair has brought so many cells to them,
        uint64_t repaired_digest = 0;      // with this sum of digests
        bool join_met_disk_fault = false;  // this node's disk kept it from merging their answers
        NodeId newer_replica = 0;          // after such a fault: its copy is ahead of this node's; 0: none is
        bool caught_up = false;            // its scripts have waited for their shards (catch_up.h)
        bool is_behind = false;            // keys that they don't declare may be stale all the same
        bool met_damage = false;           // it is being taken back for Command::damaged_keys
        bool is_blind = false;             // a write for which fallback replicas count, whatever they know
        bool adds_blindly = false;         // such an addition, for which no majority could be read
        bool overwrites_blindly = false;   // likewise a SET, unless all writes count as blind
        bool may_miss_renewals = false;    // a write that hasn't read the keys from the other datacenters
    } attempt;

    /// What lasts over all attempts, until the command has run.
    struct Command {
        bool needs_all_slots = false;  // its script was taken back, for a key of another slot
        bool has_late_commands = false;  // its node commands stay on this node (late_commands.h)
        bool needs_catch_up = false;   // it must not run while undeclared keys may be stale
        bool needs_majority = false;   // it must read a majority first, given its key's state
        bool finds_no_element = false;  // a blocking pop that has tried to run directly on its leader
        bool has_watched_versions = false;  // a WATCH has added its keys to Watch::keys
        bool has_awaited_messages = false;  // it has waited for the node's HeldMessages
        bool was_damaged = false;      // replicas were asked since this node's copy can't be read
        /// A read of several slots on a sharded ring. After damage it runs in parts, which repair their keys.
        enum class Slots : uint8_t { undecided, read_here, damaged_here } slots = Slots::undecided;
        bool merges_unlogged = false;  // a read that no other node can serve (NodeCore::may_merge_unlogged)
        std::unique_ptr<CopyPins> pins;  // of its keys, if this node may not be a replica of them all
        /// The shards that it has read besides the one that it is routed by, while Attempt::joined.
        std::unique_ptr<std::vector<ShardId>> other_shards;
        /// The cell names of the inner commands that have met damage, for a script or transaction.
        std::unique_ptr<std::set<std::string>> damaged_keys;
        std::unique_ptr<PauseTimes> pauses;
        std::shared_ptr<CrossShardCommand> transaction;
        std::shared_ptr<RoutedSearch> search;
    } command;
    void end_command() {
        attempt = {};
        command = {};
    }

    // ---- the connection: its commands take effect in their order, wherever they run
    PipelineOrder pipeline;
    std::shared_ptr<HoldQueue> held;  // null while no command is held
    /// The reply number of the latest write that was routed while other commands were in flight.
    uint64_t last_write_reply = 0;
    Publisher last_publisher = Publisher::none;
    int64_t may_reserve_until_ms = 0;  // monotonic: its last push may have reserved keys until then (key_waits.h)
    int64_t forwards_reads_until_ms = 0;  // monotonic: it has pipelined a command behind a read of this replica
    uint32_t forwards = 0;          // under way
    uint32_t forwards_to_self = 0;  // those among them that the LocalRunner runs in order
    size_t forwarded_bytes = 0;     // of all that are held or under way, as an executor counts them
    uint64_t forwards_version = 0;  // of the topology they were sent by
    bool forwards_write = false;    // one of them changes something
    bool forwards_resendable = false;  // one of them is sent again if its coordinator fails
    /// One of them isn't on the path that the next command for its keys would take. For example, it is being
    /// sent again, or is a part of a flush.
    bool forwards_astray = false;
    bool waits_elsewhere = false;  // a command that may wait for elements there: what follows comes after it
    std::set<uint64_t> retries;  // those to be tried again, by ForwardedRequest::order: the first goes first
    uint64_t next_order = 1;
    std::vector<ShardId> reads;         // that wait for digests, and that writes must not pass
    std::shared_ptr<WriteAcks> writes;  // of the last write, as far as it ran here; null: it didn't
    std::vector<NodeId> wrote_at;       // where else the last write ran
    std::vector<NodeId> sessions_at;    // nodes that run commands for this connection
    std::shared_ptr<LinearizableClient> linearizable;  // null until it uses a linearizable key

    /// From WATCH until EXEC or UNWATCH.
    struct Watch {
        NodeId node = 0;       // where its WATCHed keys are watched; 0: here, or none
        int slot = -1;         // of those keys
        bool is_lost = false;  // who watches can't tell any more: EXEC has to fail
        std::shared_ptr<WatchedKeys> keys;  // on a ring with cross-shard transactions
    } watch;

    void forget_writes() {
        writes = nullptr;
        wrote_at.clear();
    }
    /// May a command run, or be sent, before every forward has been answered? It would overtake none.
    bool may_follow(bool write, uint64_t topology) const {
        if (forwards == 0) return true;
        return forwards_version == topology && !(forwards_astray && (write || forwards_write));
    }
    /// True if a command would overtake those of `forwards_to_self` by running at once.
    bool must_queue_here(bool write) const { return forwards_to_self != 0 && (write || forwards_write); }
    void begin_forward(bool write, uint64_t topology) {
        forwards_astray |= forwards != 0 && forwards_version != topology;
        ++forwards;
        forwards_version = topology;
        forwards_write |= write;
    }
    void end_forward() {
        if (--forwards == 0) forwards_write = forwards_resendable = forwards_astray = waits_elsewhere = false;
    }
};

}  // namespace torc
