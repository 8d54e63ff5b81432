// The event loop of a worker: an Asio loop in the server, and a queue of events in the simulator.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>

namespace torc {

class BusDialer;

class WorkerHost {
  public:
    virtual ~WorkerHost() = default;
    /// Any thread: run this on the loop, soon, in a turn of its own or with others.
    virtual void post(std::function<void()> task) = 0;
    /// Makes the loop's next iteration begin within so many milliseconds. A host that doesn't sleep by a
    /// clock ignores it. Loop thread only.
    virtual void wake_within(int64_t /*ms*/) {}
    /// Any thread: run this on a thread that may block (the disk pool), soon.
    virtual void run_blocking(std::function<void()> task) = 0;
    /// Any thread: run this on a search thread, which may block too, and which gives way to the loops.
    virtual void run_search(std::function<void()> task) { run_blocking(std::move(task)); }
    /// Returns the dialer of data links, which outlives the worker; null without a cluster. Loop thread only.
    virtual BusDialer* bus_dialer() { return nullptr; }
    /// Runs a nested loop iteration during a long script. Returns false if the loop is stopping, so that the
    /// script must end. On a cluster it serves only clients: posted tasks and the bus wait. Loop thread only.
    virtual bool serve_meanwhile() { return true; }
};

}  // namespace torc
