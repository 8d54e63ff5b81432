// States the order that a command needs among those of its connection (node/local/clients/pipeline_order.h).
//
//   command                                      waits for earlier ones    later ones wait for it
//   any, with one coordinator                    yes                       yes
//   linearizable, except in the mode `all`       yes                       yes
//   without keys (PUBLISH, DBSIZE), script, SORT yes                       yes
//   adds to a list, sorted set or stream         yes                       no
//   any other (GET, SET, HSET)                   no                        no
//
// A transaction counts as the strictest of its commands. Plain commands may pass a PUBLISH that is held
// (hold_queue.h).
//
// Thread rule: the worker's thread.
#pragma once

#include <functional>

#include "node/local/clients/pipeline_order.h"
#include "node/peers/shard_plans.h"
#include "node/routing/command_rules.h"

namespace torc {

/// True for PING, SELECT, MULTI and the like, whose order no client can observe. They need no step.
inline bool concerns_connection_only(const CommandSpec& spec) {
    return spec.keys.empty() && (spec.flags & kFast) != 0 &&
           (spec.categories & (kCatConnection | kCatTransaction)) != 0;
}

/// Gives the path of a command on linearizable keys of a shard.
using PathToLeader = std::function<CommandPath(ShardId)>;

PipelineStep pipeline_step_of(const RouteInput& in, const CommandRules& rules, ShardPlans& plans,
                              const PathToLeader& to_leader);

}  // namespace torc
