// The processors and the memory that this process may use, which in a container or a systemd unit are less
// than the machine's. Reads the CPU affinity and the limits of cgroups v1 and v2, those of parent groups too.
//
// A file that is missing or can't be understood sets no limit. Thread rule: const calls from any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace torc {

class CgroupLimits {
  public:
    /// Finds the process' groups. `proc_self`: the folder that has its files `cgroup` and `mountinfo`.
    explicit CgroupLimits(const std::string& proc_self);

    /// The CPU quota in processors, rounded up. Each call reads the files; empty means no limit.
    std::optional<uint64_t> processors() const;
    std::optional<uint64_t> memory_bytes() const;

  private:
    /// Folders of the process' group and of its visible ancestors, in each hierarchy.
    std::vector<std::string> v2_, v1_cpu_, v1_memory_;
};

/// The smaller of CPU affinity and CPU quota; at least 1.
uint64_t usable_processors();
/// The smaller of the machine's RAM and the memory limit.
uint64_t usable_memory_bytes();

}  // namespace torc
