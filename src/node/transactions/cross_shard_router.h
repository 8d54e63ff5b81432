// Takes the routes of cross-shard transactions (node/routing/route_choice.h).
//
// Thread rule: the worker's thread.
#pragma once

#include "node/routing/leaderless_routers.h"
#include "node/transactions/rule_proposer.h"

namespace torc {

class CrossShardRouter {
  public:
    CrossShardRouter(ExecutorParts& parts, LeaderlessRouters& leaderless, const RuleProposer& proposer)
        : parts_(parts), leaderless_(leaderless), proposer_(proposer) {}

    /// Adds the keys whose versions the connection watches, and whether a transaction could succeed.
    void add_facts(const RouteInput& in, const RingFacts& ring, CommandFacts& command);

    Routed begin(const RouteInput& in);
    Routed watch(const RouteInput& in, const KeyFacts& keys);
    Routed walk_after_move(const RouteInput& in);

    /// While this is true, count_command() must get each command that isn't a transaction.
    bool counts_commands() const { return proposer_.counts_commands(); }
    void count_command(const RouteInput& in) const {
        if (counts_commands()) proposer_.count_ordinary_command(in);
    }

  private:
    void add_watched_keys(const RouteInput& in, const RingFacts& ring, CommandFacts& command) const;
    std::optional<Routed> admit_exec(const RouteInput& in);
    Routed begin_transaction(const RouteInput& in, Consistency level);

    ExecutorParts& parts_;
    LeaderlessRouters& leaderless_;
    const RuleProposer& proposer_;
};

}  // namespace torc
