// Learns of every change to a cluster node's own copy, whether a command, a merge, repair or a consensus
// entry made it. ClusterCore::observer names the observer, and is null while there is none.
//
// Thread rule: any thread, with the key's shard locked. The views live until the call returns.
#pragma once

#include <string_view>

#include "base/types.h"

namespace torc {

class CellObserver {
  public:
    virtual ~CellObserver() = default;

    /// `before` and `after` are cells or heads. An empty one stands for no cell, or an unreadable one.
    virtual void on_change(const KeyRef& key, std::string_view before, std::string_view after) = 0;
    /// Follows on_change() with each delta (repl/cell/cell_delta.h) that made the change, if deltas did.
    virtual void on_delta(const KeyRef& key, std::string_view delta) = 0;
};

}  // namespace torc
