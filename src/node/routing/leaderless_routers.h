// The routers of leaderless keys, put together for one worker. They take the routes that route_choice.h lists
// first. The routers of linearizable keys and of transactions share some of their steps.
//
// Thread rule: the worker's thread.
#pragma once

#include "node/routing/keyless_router.h"
#include "node/routing/transaction_router.h"

namespace torc {

class LeaderlessRouters {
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
    explicit LeaderlessRouters(const Parts& parts);

    Routed take(Route route, const RouteInput& in, const CommandFacts& command);
    /// For a step of a cross-shard transaction.
    Routed route_step(const RouteInput& in);
    /// `leaders` sends the parts on linearizable keys.
    Routed split(const RouteInput& in, PartSender* leaders = nullptr);
    /// Pauses a command whose key is corrupt on this node until other replicas have sent its keys.
    void fetch_corrupt_keys(const RouteInput& in, ShardId shard);

    KeyRouter& keys() { return keys_; }
    CommandSplitter& splitter() { return splitter_; }
    TransactionRouter& transactions() { return transactions_; }
    const CoordinatorSwitch& coordinator_switch() const { return switch_; }

  private:
    Routed await_all_keys(const RouteInput& in);
    Routed to_coordinator(const RouteInput& in, const KeyFacts& keys);

    PeerLayer& peers_;
    const CommandRules& rules_;
    CoordinatorSwitch switch_;
    KeyRouter keys_;
    CommandSplitter splitter_;
    MultiSlotRouter slots_;
    TransactionRouter transactions_;
    KeylessRouter keyless_;
};

}  // namespace torc
