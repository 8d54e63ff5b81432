// The Router's calls into node/linearizable, on a ring that has linearizable keys.
//
// Thread rule: the worker's thread.
#pragma once

#include <optional>

#include "node/routing/route_input.h"

namespace torc {

/// Each call returns nothing if the Router is to go on with the command.
class LevelRouting {
  public:
    virtual ~LevelRouting() = default;
    /// For the commands that skip the Router's checks: the node's own, and those that a leader runs for an
    /// origin.
    virtual std::optional<Routed> route_unadmitted(const RouteInput& in) = 0;
    virtual std::optional<Routed> route(const RouteInput& in) = 0;
};

}  // namespace torc
