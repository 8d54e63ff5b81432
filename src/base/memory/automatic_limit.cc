#include "base/memory/automatic_limit.h"

#include <algorithm>

#include "base/memory/allocator.h"
#include "base/memory/machine_limits.h"

namespace torc {
namespace {

/// The resident set may reach 1.25 x the limit + 30 MB, and a tenth of the memory is left to the kernel.
/// Address space needs a wider margin, because the gaps in the heap count there too.
uint64_t safe_limit_bytes(const MachineMemory& machine) {
    constexpr uint64_t kFixedBytes = 30 << 20, kMinBytes = 8 << 20;
    const auto beyond_fixed = [](uint64_t bytes) { return bytes > kFixedBytes ? bytes - kFixedBytes : 0; };
    uint64_t limit = beyond_fixed(machine.usable_bytes / 10 * 9) / 5 * 4;
    if (machine.heap_address_bytes)
        limit = std::min(limit, beyond_fixed(*machine.heap_address_bytes) / 5 * 2);
    return std::max(limit, kMinBytes);
}

}  // namespace

MachineMemory MachineMemory::of_this_process() {
    return {usable_memory_bytes(), heap_address_limit_bytes(), process_resident_bytes()};
}

bool AutomaticLimit::update(const MachineMemory& machine) {
    constexpr uint64_t kBurstBytes = 512 << 20;  // more than clients write between two updates
    const uint64_t limit = safe_limit_bytes(machine);
    if (bytes_ == 0 && machine.resident_bytes + kBurstBytes < limit / 2) return false;
    if (std::max(limit, bytes_) - std::min(limit, bytes_) <= bytes_ / 16) return false;
    bytes_ = limit;
    return true;
}

}  // namespace torc
