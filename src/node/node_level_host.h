// The node's side of control/levels/level_host.h.
#pragma once

#include <memory>

#include "control/levels/level_host.h"

namespace torc {

struct NodeCore;

/// `node` outlives the result, which may be used once the node has loaded its data.
std::shared_ptr<LevelHost> make_level_host(NodeCore& node);

}  // namespace torc
