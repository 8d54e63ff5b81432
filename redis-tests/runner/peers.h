// The nodes of the tested server's cluster. Cases are played on one of them alone. Used by one thread.
#pragma once

#include <list>
#include <string>
#include <vector>

#include "server_process.h"

namespace redis_tests {

class Peers {
  public:
    /// Starts so many, each as `first` was, and waits until the cluster is at rest. Throws Unplayable.
    Peers(ServerProcess& first, int count, const std::string& program, std::vector<std::string> arguments);

    /// The node to play on: `first`, unless that coordinates all slots and another node can forward to it.
    ServerProcess& entry() const { return *entry_; }
    bool empty() const { return others_.empty(); }

    /// Settings are each node's own: if this is CONFIG SET they all get it, as from an operator.
    void share_setting(const std::vector<std::string>& words) const;

  private:
    std::list<ServerProcess> processes_;
    ServerProcess* entry_;
    std::vector<const ServerProcess*> others_;  // all nodes but the entry
};

}  // namespace redis_tests
