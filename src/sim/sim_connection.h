// A client's TCP connection to a simulated node. Bytes take a moment in each direction and keep their order.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "sim/sim_cluster.h"

namespace torc {

class SimConnection {
  public:
    using Receiver = std::function<void(const std::string& bytes)>;

    /// The machine must have a process. `lane` selects its I/O thread, from 1 on. `receive` is not called
    /// after this object's end.
    SimConnection(SimCluster& cluster, unsigned machine, unsigned lane, Receiver receive);
    ~SimConnection();
    SimConnection(const SimConnection&) = delete;
    SimConnection& operator=(const SimConnection&) = delete;

    void send(std::string bytes);
    /// Returns whether the process has died or has closed the connection.
    bool is_broken() const;
    unsigned machine() const { return machine_; }

  private:
    using Session = std::weak_ptr<SimSession>;

    /// Runs `task` on the connection's I/O thread after the network's delay, unless the process has died.
    void at_server(std::function<void(SimProcess&, Session&)> task);

    SimCluster& cluster_;
    const unsigned machine_, lane_;
    const std::weak_ptr<bool> process_;
    const std::shared_ptr<Receiver> receive_;
    const std::shared_ptr<Session> session_ = std::make_shared<Session>();
};

}  // namespace torc
