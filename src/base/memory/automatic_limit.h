// The memory limit of a server without maxmemory, which follows from the limits of its machine.
//
// Thread rule: one thread at a time.
#pragma once

#include <cstdint>
#include <optional>

namespace torc {

struct MachineMemory {
    uint64_t usable_bytes = 0;                   // RAM, or the cgroup's limit
    std::optional<uint64_t> heap_address_bytes;  // the part of an rlimit that code and stacks leave
    uint64_t resident_bytes = 0;

    /// Reads a few files of /proc and the cgroups.
    static MachineMemory of_this_process();
};

class AutomaticLimit {
  public:
    /// Returns true if bytes() has changed. Small changes of the machine's limits are ignored.
    bool update(const MachineMemory& machine);
    /// 0 until the process has come near the limit, since a limit costs each command a little.
    uint64_t bytes() const { return bytes_; }

  private:
    uint64_t bytes_ = 0;
};

}  // namespace torc
