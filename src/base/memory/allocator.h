// Which allocator the process was linked with, what it has given out, and asking it to give memory back.
// Any thread. About jemalloc and huge pages: allocator.cc.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace torc {

/// "mimalloc-2.0.9", "jemalloc-5.3.0" or "libc".
std::string allocator_name();

struct AllocatorUse {
    uint64_t allocated = 0;  // bytes in use by the process, rounded up to size classes
    uint64_t active = 0;     // of the pages that they lie on
    uint64_t resident = 0;   // of all pages that the allocator holds in RAM
};

/// Gathers it from all threads: tens of microseconds. All zero where the allocator doesn't tell.
AllocatorUse allocator_use();

/// What this thread has allocated, less what it has freed. Always 0 where the allocator doesn't tell.
int64_t thread_net_bytes();

/// Each thread calls this first. Threads with the same number, from 0, share a part of the heap: those that
/// allocate much take one each, and all others 0. Under a limit on address space all threads share one part.
void choose_heap(unsigned number);

/// In a process that has just been forked: the threads which give memory back stayed behind.
void resume_after_fork();

/// Gives free memory back to the system, as far as the allocator can, though what is left may then be slower
/// (free_pages.h).
void release_free_memory();

/// The process' resident set, as the kernel counts it; 0 if that can't be read.
uint64_t process_resident_bytes();

/// The address space that RLIMIT_AS and RLIMIT_DATA leave to the heap, including what it has. Empty without them.
std::optional<uint64_t> heap_address_limit_bytes();

/// Gives free pages back until the resident set is within `goal_bytes`, or none is left. It begins with the
/// emptiest huge pages, so that the full ones stay whole.
void release_down_to(uint64_t goal_bytes);

/// Returns a copy of the allocation if it lies in a run of pages that is partly unused, and null otherwise, or if
/// the allocator doesn't tell. The copy fills a gap elsewhere, and the caller frees the original.
void* copy_if_sparse(const void* allocation);

/// As std::free(), but spares the allocator a look-up that usually misses the cache. `bytes` must be of the size
/// class that was asked for (allocation.h).
void free_sized(void* allocation, size_t bytes);

/// From now on, memory that this thread frees returns to its page at once instead of waiting in a cache.
void free_without_cache();

}  // namespace torc
