// Free memory that stays where it is until a whole huge page is free, and only then goes back to the kernel.
//
// Memory lies on huge pages, since every command touches a random record. Returning single pages makes the
// kernel split the huge pages, which doubled a cache's CPU time per command within minutes. So this class
// keeps a bit for each free 4 KB page. Where the kernel's pages are larger, one of them has several bits.
//
// Thread-safe; allocates nothing by malloc, for an allocator calls it.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

#include "base/processor.h"
#include "base/spin_lock.h"

namespace torc {

class FreePages {
  public:
    static constexpr size_t kPage = 4096;
    static constexpr size_t kHugePage = 2UL << 20;

    /// Marks a range of the kernel's pages as free. Returns false, and leaves it to the caller, if memory
    /// runs out.
    bool put(void* begin, size_t bytes);
    /// The range, or a part of one that was put, is used again; it's all zero.
    void take(void* begin, size_t bytes);
    /// Gives back all free pages, though it breaks huge pages up.
    void release_all() { release(1); }
    /// As release_all(), but only in huge pages that have at least `min_free` free pages.
    void release(size_t min_free);

  private:
    static constexpr size_t kPerLeaf = 8192;  // huge pages: 16 GB
    static constexpr size_t kLeaves = (size_t{1} << kAddressBits) / kHugePage / kPerLeaf;
    struct HugePage {
        std::array<uint64_t, 8> free;  // a bit for each page; all set: the kernel has it back
    };

    /// Calls visit(HugePage&, from, to) for each huge page that the range touches, locked, with the range's
    /// part of it in pages.
    template <class Visit>
    void for_each(uintptr_t begin, size_t bytes, Visit&& visit);
    HugePage* leaf(size_t index);

    std::array<std::atomic<HugePage*>, kLeaves> leaves_{};
    std::array<SpinLock, 64> locks_;  // by the huge page's number
};

}  // namespace torc
