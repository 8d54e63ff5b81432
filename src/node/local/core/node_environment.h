// The disk, the clock and the process controls that the server or the simulator gives to a node.
#pragma once

#include <cstdint>
#include <functional>

#include "base/io/disk.h"
#include "base/memory/allocator.h"
#include "base/node_clock.h"

namespace torc {

struct NodeEnvironment {
    Disk& disk;
    NodeClock clock;  // made from the machine's clock
    uint64_t random_seed;
    /// SHUTDOWN or a signal handler's wish: stop accepting, end the loops, then call shutdown(). Any
    /// thread.
    std::function<void()> request_stop;
    /// Null: memory is what records and index are known to take, as tests want it.
    std::function<AllocatorUse()> allocator_use = nullptr;
    /// Ends the process at once, as a crash would: a script that has changed something neither ends nor can
    /// be stopped. Null: it goes on.
    std::function<void()> leave = nullptr;
    /// Table files that may stay open between reads.
    size_t max_open_tables = 1100;
};

}  // namespace torc
