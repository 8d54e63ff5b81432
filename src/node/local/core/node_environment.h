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
    /// Asks the server to stop accepting, end the loops and call shutdown(). Any thread.
    std::function<void()> request_stop;
    /// If this is null, as in tests, only the records and the index count as used memory.
    std::function<AllocatorUse()> allocator_use = nullptr;
    /// Ends the process as a crash would, when a script that has written blocks a shutdown. If this is null,
    /// the script goes on.
    std::function<void()> leave = nullptr;
    /// The simulator turns this off, so that no message depends on the speed of the real processor.
    bool traces_have_times = true;
};

}  // namespace torc
