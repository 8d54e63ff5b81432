// Decides which commands of a sharded ring run as cross-shard transactions. The other routers keep these:
//
//   - commands within one slot, and a script until it reaches for another
//   - MGET, MSET, DEL and the like on leaderless keys, which are split because caches depend on their cost
//   - leaderless commands that change at most one slot, at level `one` or while a shard lacks its quorum
//   - commands on keys of both levels
//
// While co-location rules change, any command on a moving key is a transaction too.
//
// Thread rule: the worker's thread.
#pragma once

#include "node/routing/router.h"
#include "node/transactions/rule_proposer.h"

namespace torc {

class CrossShardRouter final : public CrossShardRouting {
  public:
    CrossShardRouter(ExecutorParts& parts, Router& router, const RuleProposer& proposer)
        : parts_(parts), router_(router), proposer_(proposer) {}

    std::optional<Routed> route(const RouteInput& in) override;

  private:
    struct Keys {
        std::optional<SlotId> slot;
        bool has_one_slot = true, has_leaderless = false, has_linearizable = false, has_moving = false;
    };

    std::optional<Routed> route_by_keys(const RouteInput& in);
    std::optional<Routed> route_walk_during_move(const RouteInput& in);
    Routed begin_transaction(const RouteInput& in, Consistency level);
    std::optional<Routed> route_without_transactions(const RouteInput& in);
    std::optional<Routed> route_watch(const RouteInput& in);
    std::optional<Routed> admit_exec(const RouteInput& in, const Keys& keys);
    Keys keys_of(const RouteInput& in) const;
    bool crosses_slots(const RouteInput& in, const Keys& keys) const;
    bool runs_without_isolation(const RouteInput& in, const Keys& keys, Consistency level) const;

    ExecutorParts& parts_;
    Router& router_;
    const RuleProposer& proposer_;
};

}  // namespace torc
