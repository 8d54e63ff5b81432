// A library for LD_PRELOAD that gives one process a faulty disk, a wrong wall clock or a new boot id.
//
// machine_faults.py controls it through the file that TORC_FAULTS names, which both map into memory. Only
// files whose path begins with `Faults::path_prefix` and contains `Faults::path_part` are affected.
#include <dlfcn.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/uio.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <climits>
#include <cstdarg>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <string_view>

namespace {

/// The layout of the control file. Zero means no fault.
struct Faults {
    std::atomic<int64_t> clock_offset_s;
    std::atomic<int64_t> read_errno;
    std::atomic<int64_t> write_errno;
    std::atomic<int64_t> sync_errno;
    std::atomic<int64_t> write_delay_ms;
    std::atomic<int64_t> sync_delay_ms;
    std::atomic<int64_t> read_delay_ms;
    std::atomic<int64_t> boot_number;
    char path_prefix[1024];
    char path_part[256];
};

Faults no_faults;
const Faults* faults = &no_faults;

[[gnu::constructor]] void map_control_file() {
    const char* path = std::getenv("TORC_FAULTS");
    if (path == nullptr) return;
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    void* mapped = mmap(nullptr, sizeof(Faults), PROT_READ, MAP_SHARED, fd, 0);
    if (mapped == MAP_FAILED) std::abort();
    close(fd);
    faults = static_cast<const Faults*>(mapped);
}

bool is_affected(int fd) {
    char link[32];
    char target[PATH_MAX];
    std::snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    const ssize_t size = readlink(link, target, sizeof target);
    const std::string_view path(target, size < 0 ? 0 : static_cast<size_t>(size));
    return path.starts_with(faults->path_prefix) && path.contains(faults->path_part);
}

bool fails(int fd, int64_t error) {
    const int number = static_cast<int>(error);
    if (number == 0 || !is_affected(fd)) return false;
    errno = number;
    return true;
}

/// Ends early when the test lowers the delay, which is how a hung call returns.
void delay(int fd, const std::atomic<int64_t>& delay_ms) {
    if (delay_ms == 0 || !is_affected(fd)) return;
    constexpr int kStepMs = 5;
    for (int64_t waited_ms = 0; waited_ms < delay_ms; waited_ms += kStepMs) usleep(kStepMs * 1000);
}

}  // namespace

#define REAL(name) static const auto real = reinterpret_cast<decltype(&(name))>(dlsym(RTLD_NEXT, #name))

extern "C" {

int clock_gettime(clockid_t clock, timespec* time) noexcept {
    REAL(clock_gettime);
    const int result = real(clock, time);
    if (result == 0 && clock == CLOCK_REALTIME) time->tv_sec += faults->clock_offset_s;
    return result;
}

int open(const char* path, int flags, ...) {
    REAL(open);
    if (faults->boot_number != 0 && std::string_view(path) == "/proc/sys/kernel/random/boot_id") {
        const int fd = memfd_create("boot_id", MFD_CLOEXEC);
        dprintf(fd, "boot-%lld\n", static_cast<long long>(faults->boot_number));
        lseek(fd, 0, SEEK_SET);
        return fd;
    }
    va_list rest;
    va_start(rest, flags);
    const bool has_mode = (flags & O_CREAT) != 0 || (flags & O_TMPFILE) == O_TMPFILE;
    const mode_t mode = has_mode ? va_arg(rest, mode_t) : 0;
    va_end(rest);
    return real(path, flags, mode);
}

ssize_t pread(int fd, void* into, size_t size, off_t offset) {
    REAL(pread);
    delay(fd, faults->read_delay_ms);
    return fails(fd, faults->read_errno) ? -1 : real(fd, into, size, offset);
}

ssize_t preadv2(int fd, const iovec* pieces, int count, off_t offset, int flags) {
    REAL(preadv2);
    // The server calls this with RWF_NOWAIT, which gives up where a read would wait.
    if (fails(fd, faults->read_delay_ms != 0 ? EAGAIN : 0)) return -1;
    return fails(fd, faults->read_errno) ? -1 : real(fd, pieces, count, offset, flags);
}

ssize_t pwritev(int fd, const iovec* pieces, int count, off_t offset) {
    REAL(pwritev);
    delay(fd, faults->write_delay_ms);
    return fails(fd, faults->write_errno) ? -1 : real(fd, pieces, count, offset);
}

int fdatasync(int fd) {
    REAL(fdatasync);
    delay(fd, faults->sync_delay_ms);
    return fails(fd, faults->sync_errno) ? -1 : real(fd);
}

int fsync(int fd) {
    REAL(fsync);
    delay(fd, faults->sync_delay_ms);
    return fails(fd, faults->sync_errno) ? -1 : real(fd);
}

}  // extern "C"
