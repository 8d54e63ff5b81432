// The other nodes of the tested server's cluster. Cases are played on that one alone. Used by one thread.
#pragma once

#include <list>
#include <string>
#include <vector>

#include "server_process.h"

namespace redis_tests {

class Peers {
  public:
    /// Starts so many, each as `first` was, and waits until the cluster is at rest. Throws Unplayable.
    Peers(const ServerProcess& first, int count, const std::string& program,
          std::vector<std::string> arguments);

    /// Settings are each node's own: if this is CONFIG SET they all get it, as from an operator.
    void share_setting(const std::vector<std::string>& words) const;

  private:
    std::list<ServerProcess> processes_;
};

}  // namespace redis_tests
