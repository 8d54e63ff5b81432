// Decides where a command runs, before it runs (docs/internals/replication.md). The router first checks that
// the connection may go on, and then hands the command to the router for its kind:
//
//   keys of one slot       KeyRouter
//   keys of several slots  MultiSlotRouter
//   WATCH, EXEC            TransactionRouter
//   flushes, WAIT          CommandSplitter
//   no keys                KeylessRouter, or it runs here
//
// Before these, CrossShardRouting may make a transaction of the command, and on a ring with linearizable keys
// LevelRouting looks at it.
//
// A command that must not overtake the earlier ones of its connection waits for their replies
// (pipeline_step.h).
//
// Thread rule: the worker's thread.
#pragma once

#include <optional>

#include "node/routing/keyless_router.h"
#include "node/routing/transaction_router.h"

namespace torc {

/// The Router's calls into node/linearizable, on a ring that has linearizable keys.
/// The route functions return nothing if the Router is to go on with the command.
class LevelRouting {
  public:
    virtual ~LevelRouting() = default;
    /// For the commands that skip the Router's checks: the node's own, and those that a leader runs for an
    /// origin.
    virtual std::optional<Routed> route_unadmitted(const RouteInput& in) = 0;
    virtual std::optional<Routed> route(const RouteInput& in) = 0;
    /// The path of a command on linearizable keys of this shard.
    virtual CommandPath path_of(ShardId shard) = 0;
};

/// The Router's call into node/transactions. It returns nothing if the Router is to go on with the command.
class CrossShardRouting {
  public:
    virtual ~CrossShardRouting() = default;
    virtual std::optional<Routed> route(const RouteInput& in) = 0;

    /// If set, route() gets commands with one key too, as it does while co-location rules change.
    bool wants_single_keys = false;
};

class Router {
  public:
    struct Parts {
        PeerLayer& peers;
        const CommandRules& rules;
        Forwarder& forwarder;
        const CommandPacker& packer;
        Reconciler& reconciler;
        CatchUp& catch_up;
        Transactions& transactions;
        const RenamedCommands& renamed;
    };
    explicit Router(const Parts& parts);

    Routed route(const RouteInput& in);
    /// Both must be called before the first command.
    void set_levels(LevelRouting& levels) { levels_ = &levels; }
    void set_cross_shard(CrossShardRouting& cross_shard) { cross_shard_ = &cross_shard; }
    KeyRouter& keys() { return keys_; }
    CommandSplitter& splitter() { return splitter_; }
    TransactionRouter& transactions() { return transactions_; }
    CoordinatorSwitch& coordinator_switch() { return switch_; }
    const CoordinatorSwitch& coordinator_switch() const { return switch_; }
    /// Pauses a command whose key is corrupt on this node until other replicas have sent its keys.
    void fetch_corrupt_keys(const RouteInput& in, ShardId shard);

  private:
    Routed admit(const RouteInput& in);
    Routed admit_from_client(const RouteInput& in);
    Routed admit_to_pipeline(const RouteInput& in);
    Routed admit_during_swap(const RouteInput& in);
    Routed admit_unnamed_keys(const RouteInput& in);
    Routed route_step(const RouteInput& in);
    Routed route_by_keys(const RouteInput& in);

    PeerLayer& peers_;
    const CommandRules& rules_;
    CoordinatorSwitch switch_;
    KeyRouter keys_;
    CommandSplitter splitter_;
    MultiSlotRouter slots_;
    TransactionRouter transactions_;
    KeylessRouter keyless_;
    LevelRouting* levels_ = nullptr;
    CrossShardRouting* cross_shard_ = nullptr;
};

}  // namespace torc
