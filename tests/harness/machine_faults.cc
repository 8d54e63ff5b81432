// A library for LD_PRELOAD that gives one process a faulty disk, a file system that lacks features, a wrong
// wall clock or a new boot id.
//
// machine_faults.py controls it through the file that TORC_FAULTS names, which both map into memory. Only
// files whose path begins with `Faults::path_prefix` and contains `Faults::path_part` are affected.
#include <dlfcn.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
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
    std::atomic<int64_t> link_errno;  // also of symbolic links
    std::atomic<int64_t> allocate_errno;
    std::atomic<int64_t> lock_errno;
    std::atomic<int64_t> directory_sync_errno;
    std::atomic<int64_t> nowait_errno;
    std::atomic<int64_t> chmod_errno;  // also of fchown()
    std::atomic<int64_t> statvfs_errno;
    std::atomic<int64_t> full_errno;       // replaces ENOSPC
    std::atomic<int64_t> reported_blocks;  // all of them free, and no inodes. -1 reports zero blocks
    std::atomic<int64_t> max_write_bytes;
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

bool is_affected(std::string_view path) {
    return path.starts_with(faults->path_prefix) && path.contains(faults->path_part);
}

bool is_affected(int fd) {
    char link[32];
    char target[PATH_MAX];
    std::snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    const ssize_t size = readlink(link, target, sizeof target);
    return is_affected(std::string_view(target, size < 0 ? 0 : static_cast<size_t>(size)));
}

/// `file` is a descriptor or a path.
bool fails(auto file, int64_t error) {
    const int number = static_cast<int>(error);
    if (number == 0 || !is_affected(file)) return false;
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
    if (fails(fd, faults->read_delay_ms != 0 ? EAGAIN : faults->nowait_errno.load())) return -1;
    return fails(fd, faults->read_errno) ? -1 : real(fd, pieces, count, offset, flags);
}

ssize_t pwritev(int fd, const iovec* pieces, int count, off_t offset) {
    REAL(pwritev);
    delay(fd, faults->write_delay_ms);
    if (fails(fd, faults->write_errno)) return -1;
    if (const auto most = static_cast<size_t>(faults->max_write_bytes); most != 0 && is_affected(fd))
        return pwrite(fd, pieces->iov_base, std::min(pieces->iov_len, most), offset);
    const ssize_t written = real(fd, pieces, count, offset);
    return written < 0 && errno == ENOSPC && fails(fd, faults->full_errno) ? -1 : written;
}

int fdatasync(int fd) {
    REAL(fdatasync);
    delay(fd, faults->sync_delay_ms);
    return fails(fd, faults->sync_errno) ? -1 : real(fd);
}

int fsync(int fd) {
    REAL(fsync);
    struct stat status{};
    if (fstat(fd, &status) == 0 && S_ISDIR(status.st_mode) && fails(fd, faults->directory_sync_errno))
        return -1;
    delay(fd, faults->sync_delay_ms);
    return fails(fd, faults->sync_errno) ? -1 : real(fd);
}

int link(const char* from, const char* to) noexcept {
    REAL(link);
    return fails(to, faults->link_errno) ? -1 : real(from, to);
}

int symlink(const char* from, const char* to) noexcept {
    REAL(symlink);
    return fails(to, faults->link_errno) ? -1 : real(from, to);
}

int posix_fallocate(int fd, off_t offset, off_t size) {
    REAL(posix_fallocate);
    if (fails(fd, faults->allocate_errno)) return errno;
    const int error = real(fd, offset, size);
    return error == ENOSPC && fails(fd, faults->full_errno) ? errno : error;
}

int flock(int fd, int operation) noexcept {
    REAL(flock);
    return fails(fd, faults->lock_errno) ? -1 : real(fd, operation);
}

int fchmod(int fd, mode_t mode) noexcept {
    REAL(fchmod);
    return fails(fd, faults->chmod_errno) ? -1 : real(fd, mode);
}

int fchown(int fd, uid_t user, gid_t group) noexcept {
    REAL(fchown);
    return fails(fd, faults->chmod_errno) ? -1 : real(fd, user, group);
}

int statvfs(const char* path, struct statvfs* facts) noexcept {
    using Statvfs = int (*)(const char*, struct statvfs*);
    static const auto real = reinterpret_cast<Statvfs>(dlsym(RTLD_NEXT, "statvfs"));
    if (fails(path, faults->statvfs_errno) || real(path, facts) != 0) return -1;
    if (const int64_t blocks = faults->reported_blocks; blocks != 0 && is_affected(path)) {
        facts->f_blocks = facts->f_bfree = facts->f_bavail =
            static_cast<fsblkcnt_t>(std::max<int64_t>(blocks, 0));
        facts->f_files = facts->f_ffree = facts->f_favail = 0;
    }
    return 0;
}

}  // extern "C"
