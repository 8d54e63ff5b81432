// What a clustered node keeps about one connection.
#pragma once

#include <algorithm>
#include <boost/container/small_vector.hpp>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/types.h"
#include "bus/bus_message.h"
#include "cluster/wire/node_id.h"
#include "cluster/wire/shard_set.h"
#include "consensus/position.h"
#include "keyspace/cluster_state/pinned_copies.h"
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
};

struct LinearizableClient;

struct ClusterClient {
    // ---- the running command
    uint8_t read_level = ForwardMessage::kDefaultLevel;  // TORC.WITH, or as the forward says
    uint8_t write_level = ForwardMessage::kDefaultLevel;
    bool must_join = false;   // what this node has isn't enough, even for a read (a digest differed)
    bool relayed = false;     // a forward that mustn't go on to a third node
    int64_t deadline_ms = 0;  // of a forward, cluster time; 0: none
    ForwardSource source;

    /// Set by the router if the command runs on this node as the leader of a consensus group.
    struct Entry {
        GroupId group = 0;
        Term term;                  // term.node is 0 for any other command
        bool is_confirmed = false;  // the node that forwarded it has confirmed the term (Leadership::confirms)
        bool is_set() const { return term.node != 0; }
    } entry;

    // ---- until it has run
    std::optional<RequestPolicy> policy;  // of its keys; nothing while no prefix has one
    bool joining = false;                 // other replicas are asked for its keys
    bool joined = false;                  // they have answered, and what they had is here
    bool caught_up = false;               // its scripts have waited for their shards (catch_up.h)
    bool needs_all_slots = false;         // its script was taken back, for a key of another slot
    bool switch_timed_out = false;        // it has waited for one coordinator in vain (coordinator_switch.h)
    bool join_failed = false;             // too few have
    std::vector<ShardId> joined_shards;   // while `joined`, beside the one it's routed by
    bool was_damaged = false;             // they were asked since this node's copy can't be read
    bool join_met_disk_fault = false;     // this node's disk kept it from merging their answers
    int64_t disk_wait_end_ns = 0;         // monotonic; 0: it hasn't waited (node/local/dispatch/disk_faults.h)

    // ---- the connection: its commands take effect in their order, wherever they run
    uint32_t forwards = 0;          // under way
    size_t forwarded_bytes = 0;     // of those that went out one by one, as an executor counts them
    uint64_t forwards_version = 0;  // of the topology they were sent by
    bool forwards_write = false;    // one of them changes something
    bool forwards_resendable = false;  // one of them is sent again if its coordinator fails
    /// One of them isn't on the way that the next command for its keys would take behind it: a part of a
    /// command of many slots, one that is tried again, one that came home.
    bool forwards_astray = false;
    bool waits_elsewhere = false;  // a command that may wait for elements there: what follows comes after it
    std::set<uint64_t> retries;  // those to be tried again, by ForwardedRequest::order: the first goes first
    uint64_t next_order = 1;
    std::vector<ShardId> reads;         // whose replies wait for other replicas' digests
    std::shared_ptr<WriteAcks> writes;  // of the last write, as far as it ran here; null: it didn't
    std::shared_ptr<const ShardSet> walked_shards;  // as in RunningCommand
    std::unique_ptr<CopyPins> pins;                 // of the keys that the command reads from other shards
    std::vector<NodeId> wrote_at;       // where else the last write ran
    std::vector<NodeId> sessions_at;    // nodes that run commands for this connection
    std::shared_ptr<LinearizableClient> linearizable;  // null until it uses a linearizable key

    // ---- WATCH
    NodeId watching = 0;      // where its WATCHed keys are watched; 0: here, or none
    int watched_slot = -1;    // of those keys
    bool watch_lost = false;  // who watches can't tell any more: EXEC has to fail
    bool must_watch = false;  // the running EXEC: refused where no key is watched (a session's own end)

    void end_command() {
        pins = nullptr;
        joined = caught_up = needs_all_slots = switch_timed_out = was_damaged = join_met_disk_fault = false;
        disk_wait_end_ns = 0;
    }
    /// May a command run, or be sent, before every forward has been answered? It would overtake none.
    bool may_follow(bool write, uint64_t topology) const {
        if (forwards == 0) return true;
        return forwards_version == topology && !(forwards_astray && (write || forwards_write));
    }
    void begin_forward(bool write, uint64_t topology) {
        ++forwards;
        forwards_version = topology;
        forwards_write |= write;
    }
    void end_forward() {
        if (--forwards == 0) forwards_write = forwards_resendable = forwards_astray = waits_elsewhere = false;
    }
};

}  // namespace torc
