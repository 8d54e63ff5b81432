// The loop that a worker lives on, as the node sees it. The server makes it of an Asio loop, the simulator of
// a queue of events.
#pragma once

#include <functional>

namespace torc {

class BusDialer;

class WorkerHost {
  public:
    virtual ~WorkerHost() = default;
    /// Any thread: run this on the loop, soon, in a turn of its own or with others.
    virtual void post(std::function<void()> task) = 0;
    /// Any thread: run this on a thread that may block (the disk pool), soon.
    virtual void run_blocking(std::function<void()> task) = 0;
    /// The loop's own thread: dials the data lane's links. Null without a cluster; else there from before the
    /// worker is made until after its end.
    virtual BusDialer* bus_dialer() { return nullptr; }
    /// The loop's own thread, inside a turn: another turn within it, of what is ready now. For a script that
    /// takes long; false when it has to end, since the loop does. On a cluster that turn serves connections
    /// of clients only: posted tasks and the bus wait until the script has ended.
    virtual bool serve_meanwhile() { return true; }
};

}  // namespace torc
