// With jemalloc, memory is asked for on huge pages once there's some of it, and what is free and has aged
// (dirty_decay_ms) goes to FreePages rather than to the kernel, by hooks for "decommitting" it.
#include "base/memory/allocator.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <malloc.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <mutex>

#include "base/io/owned_fd.h"
#include "base/memory/free_pages.h"

// Weak, so that one binary's sources serve any choice of TORC_ALLOCATOR: what isn't linked is null.
extern "C" {
__attribute__((weak)) int mi_version(void);
__attribute__((weak)) void mi_collect(bool force);
__attribute__((weak)) int mallctl(const char* name, void* old_value, size_t* old_size, void* value, size_t size);
__attribute__((weak)) int mallctlnametomib(const char* name, size_t* path, size_t* length);
__attribute__((weak)) int mallctlbymib(const size_t* path, size_t length, void* old_value, size_t* old_size,
                                       void* value, size_t size);
__attribute__((weak)) void* mallocx(size_t size, int flags);
__attribute__((weak)) void sdallocx(void* allocation, size_t size, int flags);
}

namespace torc {
namespace {

/// extent_hooks_t of jemalloc 5, whose header isn't there where another allocator is chosen. True means "not done".
struct ExtentHooks {
    using Allocate = void*(ExtentHooks*, void* at, size_t size, size_t alignment, bool* zero, bool* commit,
                           unsigned arena);
    using Change = bool(ExtentHooks*, void* extent, size_t size, size_t offset, size_t length, unsigned arena);
    Allocate* alloc;
    void* dalloc;
    void* destroy;
    Change* commit;
    Change* decommit;
    Change* purge_lazy;
    Change* purge_forced;
    void* split;
    void* merge;
};

constexpr unsigned kMostHeaps = 64;

/// So much lies on small pages: a huge page is a lot for a process that has little.
constexpr size_t kOnSmallPages = 16 << 20;

constinit FreePages free_pages;
ExtentHooks::Allocate* usual_allocate = nullptr;
std::atomic<size_t> mapped_bytes{0};

/// Where pages have 16 or 64 KB, a huge page has 32 or 512 MB: too much to take for one record.
bool has_usual_huge_pages() {
    return static_cast<size_t>(::sysconf(_SC_PAGESIZE)) == FreePages::kPage;
}

void* allocate(ExtentHooks* hooks, void* at, size_t size, size_t alignment, bool* zero, bool* commit,
               unsigned arena) {
    void* const extent = usual_allocate(hooks, at, size, alignment, zero, commit, arena);
    if (extent != nullptr && mapped_bytes.fetch_add(size, std::memory_order_relaxed) >= kOnSmallPages &&
        has_usual_huge_pages())
        (void)::madvise(extent, size, MADV_HUGEPAGE);
    return extent;
}

bool decommit(ExtentHooks*, void* extent, size_t, size_t offset, size_t length, unsigned) {
    return !free_pages.put(static_cast<char*>(extent) + offset, length);
}

bool commit(ExtentHooks*, void* extent, size_t, size_t offset, size_t length, unsigned) {
    free_pages.take(static_cast<char*>(extent) + offset, length);
    return false;
}

template <class T>
T read_number(const char* name) {
    T value{};
    size_t size = sizeof value;
    return mallctl(name, &value, &size, nullptr, 0) == 0 ? value : T{};
}

/// False also if jemalloc is linked, but a preloaded library has replaced malloc().
bool malloc_is_jemalloc() {
    if (sdallocx == nullptr || mallctl == nullptr) return false;
    const auto before = read_number<uint64_t>("thread.allocated");
    void* volatile const probe = std::malloc(1);
    const bool has_counted = read_number<uint64_t>("thread.allocated") != before;
    std::free(probe);
    return has_counted;
}
const bool frees_by_size = malloc_is_jemalloc();

/// As jemalloc finds out. Where the kernel promises no more memory than it has (vm.overcommit_memory 2), or doesn't
/// tell, jemalloc only reserves addresses, and what makes them memory is its own hook for "committing".
bool promises_freely() {
    const OwnedFd file(::open("/proc/sys/vm/overcommit_memory", O_RDONLY | O_CLOEXEC));
    char mode = '2';
    return file.get() >= 0 && ::read(file.get(), &mode, 1) == 1 && mode != '2';
}

bool is_jemalloc() {
    return mi_version == nullptr && mallctl != nullptr;
}

/// A question to jemalloc about one allocation. The name is parsed only once.
class AllocationQuery {
  public:
    explicit AllocationQuery(const char* name) {
        if (!is_jemalloc() || mallctlnametomib(name, path_.data(), &length_) != 0) length_ = 0;
    }
    template <class Answer>
    bool ask(const void* allocation, Answer& answer) const {
        size_t size = sizeof answer;
        return length_ != 0 && mallctlbymib(path_.data(), length_, &answer, &size, static_cast<void*>(&allocation),
                                            sizeof allocation) == 0;
    }

  private:
    std::array<size_t, 4> path_{};
    size_t length_ = path_.size();
};

/// Hands the pages that are free in jemalloc to FreePages, without waiting for them to age.
void purge_arenas() {
    (void)mallctl("arena.4096.purge", nullptr, nullptr, nullptr, 0);  // 4096: MALLCTL_ARENAS_ALL
}

struct ProcessSizes {
    uint64_t mapped_bytes = 0, resident_bytes = 0, data_bytes = 0;
};

ProcessSizes process_sizes() {
    const OwnedFd file(::open("/proc/self/statm", O_RDONLY | O_CLOEXEC));
    std::array<char, 128> text{};
    if (file.get() < 0 || ::read(file.get(), text.data(), text.size() - 1) <= 0) return {};
    std::array<uint64_t, 6> fields{};
    char* at = text.data();
    for (uint64_t& bytes : fields) bytes = std::strtoull(at, &at, 10) * static_cast<uint64_t>(::sysconf(_SC_PAGESIZE));
    return {fields[0], fields[1], fields[5]};
}

uint64_t soft_limit(int resource) {
    rlimit limit{};
    return ::getrlimit(resource, &limit) == 0 ? limit.rlim_cur : RLIM_INFINITY;
}

}  // namespace

std::string allocator_name() {
    if (mi_version != nullptr) {
        const int version = mi_version();
        return fmt::format("mimalloc-{}.{}.{}", version / 100, version / 10 % 10, version % 10);
    }
    if (mallctl != nullptr) {
        const char* version = nullptr;
        size_t size = sizeof version;
        if (mallctl("version", &version, &size, nullptr, 0) == 0 && version != nullptr)
            return "jemalloc-" + std::string(version).substr(0, std::string(version).find('-'));
    }
    return "libc";
}

AllocatorUse allocator_use() {
    if (!is_jemalloc()) return {};
    uint64_t epoch = 1;
    (void)mallctl("epoch", nullptr, nullptr, &epoch, sizeof epoch);
    return {read_number<size_t>("stats.allocated"), read_number<size_t>("stats.active"),
            read_number<size_t>("stats.resident")};
}

int64_t thread_net_bytes() {
    if (!frees_by_size) return 0;
    thread_local const auto* const allocated = read_number<const volatile uint64_t*>("thread.allocatedp");
    thread_local const auto* const freed = read_number<const volatile uint64_t*>("thread.deallocatedp");
    return allocated == nullptr || freed == nullptr ? 0 : static_cast<int64_t>(*allocated - *freed);
}

void choose_heap(unsigned number) {
    if (!is_jemalloc() || number >= kMostHeaps) return;
    // An arena never gives addresses back, so each would come to hold enough of them for all data.
    if (heap_address_limit_bytes()) number = 0;
    static std::mutex mutex;
    static ExtentHooks hooks{};
    static std::array<unsigned, kMostHeaps> arenas{};  // 0: not made yet, but for number 0
    const std::lock_guard guard(mutex);
    ExtentHooks* ours = &hooks;
    if (hooks.alloc == nullptr) {
        const auto* const usual = read_number<ExtentHooks*>("arena.0.extent_hooks");
        if (usual == nullptr) return;
        hooks = *usual;
        usual_allocate = hooks.alloc;
        hooks.alloc = allocate;
        if (promises_freely()) {
            hooks.commit = commit;
            hooks.decommit = decommit;
        }
        (void)mallctl("arena.0.extent_hooks", nullptr, nullptr, &ours, sizeof ours);
    }
    size_t size = sizeof(unsigned);
    if (number != 0 && arenas[number] == 0 &&
        mallctl("arenas.create", &arenas[number], &size, &ours, sizeof ours) != 0)
        return;  // arena 0 will do
    (void)mallctl("thread.arena", nullptr, nullptr, &arenas[number], sizeof(unsigned));
}

void resume_after_fork() {
    bool on = true;
    if (is_jemalloc()) (void)mallctl("background_thread", nullptr, nullptr, &on, sizeof on);
}

void release_free_memory() {
    if (mi_collect != nullptr)
        mi_collect(true);
    else if (mallctl != nullptr)
        purge_arenas();
    else
        malloc_trim(0);
    free_pages.release_all();
}

uint64_t process_resident_bytes() {
    return process_sizes().resident_bytes;
}

std::optional<uint64_t> heap_address_limit_bytes() {
    const uint64_t all_limit = soft_limit(RLIMIT_AS), data_limit = soft_limit(RLIMIT_DATA);
    if (all_limit == RLIM_INFINITY && data_limit == RLIM_INFINITY) return std::nullopt;
    const ProcessSizes sizes = process_sizes();
    const uint64_t heap = is_jemalloc() ? mapped_bytes.load() : sizes.resident_bytes;
    const auto left = [heap](uint64_t limit, uint64_t used) { return limit - std::min(limit, used - std::min(used, heap)); };
    return std::min(left(all_limit, sizes.mapped_bytes), left(data_limit, sizes.data_bytes));
}

void release_down_to(uint64_t goal_bytes) {
    if (!is_jemalloc()) return release_free_memory();
    purge_arenas();
    for (const size_t least_free : {256, 64, 1}) {
        if (process_resident_bytes() <= goal_bytes) return;
        free_pages.release(least_free);
    }
}

// jemalloc keeps small allocations of one size in slabs, and fills the oldest slab that has room. Copying out of
// all sparse slabs therefore fills some of them and empties the others.
void* copy_if_sparse(const void* allocation) {
    constexpr size_t kToleratedShare = 12;  // one region in so many may be free
    constexpr int kNoCache = 1 << 8;        // MALLOCX_TCACHE_NONE
    constexpr unsigned kArenaShift = 20;    // of MALLOCX_ARENA
    static const AllocationQuery slab_query("experimental.utilization.batch_query"), arena_query("arenas.lookup");
    struct {
        size_t free_regions, regions, bytes;
    } slab{};
    if (!slab_query.ask(allocation, slab) || slab.free_regions * kToleratedShare <= slab.regions) return nullptr;
    // The copy stays in its arena, whose thread will fill the gaps that open there later.
    unsigned arena = 0;
    if (!arena_query.ask(allocation, arena)) return nullptr;
    const size_t bytes = slab.bytes / slab.regions;
    void* const copy = mallocx(bytes, kNoCache | static_cast<int>((arena + 1) << kArenaShift));
    if (copy != nullptr) std::memcpy(copy, allocation, bytes);
    return copy;
}

void free_sized(void* allocation, size_t bytes) {
    if (frees_by_size)
        sdallocx(allocation, bytes, 0);
    else
        std::free(allocation);
}

void free_without_cache() {
    bool on = false;
    if (is_jemalloc()) (void)mallctl("thread.tcache.enabled", nullptr, nullptr, &on, sizeof on);
}

}  // namespace torc
