// States the order that a command needs among those of its connection (node/local/clients/pipeline_order.h).
//
//   command                                      waits for earlier ones    later ones wait for it
//   any, with one coordinator                    yes                       yes
//   linearizable, on a ring with transactions    yes                       yes
//   without keys (PUBLISH, DBSIZE), script, SORT yes                       yes
//   adds to a list, sorted set or stream         yes                       no
//   any other (GET, SET, HSET)                   no                        no
//
// A transaction counts as the strictest of its commands.
//
// Thread rule: the worker's thread.
#pragma once

#include "node/local/clients/pipeline_order.h"
#include "node/routing/router.h"

namespace torc {

/// True for PING, SELECT, MULTI and the like, whose order no client can observe. They need no step.
inline bool concerns_connection_only(const CommandSpec& spec) {
    return spec.keys.empty() && (spec.flags & kFast) != 0 &&
           (spec.categories & (kCatConnection | kCatTransaction)) != 0;
}

PipelineStep pipeline_step_of(const RouteInput& in, const CommandRules& rules, ShardPlans& plans,
                              LevelRouting& levels);

}  // namespace torc
