// base/io/disk.h over the system calls of Linux.

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>

#include "base/io/disk.h"
#include "base/io/file_cache.h"
#include "base/io/file_owner.h"
#include "base/io/log.h"
#include "base/io/owned_fd.h"

namespace torc {
namespace {

ErrorKind kind_of(int error) {
    switch (error) {
        case ENOENT:
            return ErrorKind::not_found;
        case EEXIST:
            return ErrorKind::exists;
        case ENOSPC:
        case EDQUOT:
        case EFBIG:
            return ErrorKind::no_space;
        case EMFILE:
        case ENFILE:
        case EACCES:
        case EPERM:
        case EROFS:
            return ErrorKind::refused;
        default:
            return ErrorKind::io;
    }
}

std::unexpected<Error> system_error(int error, std::string_view what, const std::string& path) {
    std::array<char, 128> text{};
    const char* reason = strerror_r(error, text.data(), text.size());
    return fail(kind_of(error), fmt::format("{} {}: {}", what, path, reason));
}

/// Signals may interrupt any of these calls, and mean nothing about the disk.
template <class Call>
int repeat_when_interrupted(Call call) {
    int result;
    do {
        result = call();
    } while (result < 0 && errno == EINTR);
    return result;
}

class PosixFile : public File {
  public:
    PosixFile(OwnedFd fd, std::string path) : fd_(std::move(fd)), path_(std::move(path)) {}

    Result<void> write_at(uint64_t offset, std::span<const std::string_view> pieces) override {
        std::array<iovec, kPiecesPerCall> vectors;
        size_t piece = 0;  // first piece that isn't wholly written
        size_t done = 0;   // bytes of it that are
        while (piece < pieces.size()) {
            int count = 0;
            for (size_t i = piece; i < pieces.size() && count < int{kPiecesPerCall}; ++i) {
                const std::string_view bytes = pieces[i].substr(i == piece ? done : 0);
                if (!bytes.empty())
                    vectors[static_cast<size_t>(count++)] = {const_cast<char*>(bytes.data()), bytes.size()};
            }
            if (count == 0) return {};
            const ssize_t written = ::pwritev(fd_.get(), vectors.data(), count, static_cast<off_t>(offset));
            if (written < 0) {
                if (errno == EINTR) continue;
                return system_error(errno, "cannot write to", path_);
            }
            if (written == 0) return system_error(ENOSPC, "cannot write to", path_);
            offset += static_cast<uint64_t>(written);
            size_t left = static_cast<size_t>(written);
            while (piece < pieces.size() && left >= pieces[piece].size() - done) {
                left -= pieces[piece].size() - done;
                done = 0;
                ++piece;
            }
            done += left;
        }
        return {};
    }

    Result<size_t> read_at(uint64_t offset, std::span<char> into) const override {
        size_t done = 0;
        while (done < into.size()) {
            const ssize_t read =
                ::pread(fd_.get(), into.data() + done, into.size() - done, static_cast<off_t>(offset + done));
            if (read < 0) {
                if (errno == EINTR) continue;
                return system_error(errno, "cannot read from", path_);
            }
            if (read == 0) break;
            done += static_cast<size_t>(read);
        }
        return done;
    }

    bool try_read_at(uint64_t offset, std::span<char> into) const override {
        // File systems without RWF_NOWAIT answer EOPNOTSUPP. The blocking read that follows reports real errors.
        const iovec vector{into.data(), into.size()};
        return ::preadv2(fd_.get(), &vector, 1, static_cast<off_t>(offset), RWF_NOWAIT) ==
               static_cast<ssize_t>(into.size());
    }

    void will_read(uint64_t offset, uint64_t bytes) const override {
        ::posix_fadvise(fd_.get(), static_cast<off_t>(offset), static_cast<off_t>(bytes), POSIX_FADV_WILLNEED);
    }

    void will_not_read(uint64_t offset, uint64_t bytes) const override {
        ::posix_fadvise(fd_.get(), static_cast<off_t>(offset), static_cast<off_t>(bytes), POSIX_FADV_DONTNEED);
    }

    Result<void> sync() override {
        if (repeat_when_interrupted([&] { return ::fdatasync(fd_.get()); }) != 0)
            return system_error(errno, "cannot sync", path_);
        return {};
    }

    Result<void> truncate(uint64_t size) override {
        if (repeat_when_interrupted([&] { return ::ftruncate(fd_.get(), static_cast<off_t>(size)); }) != 0)
            return system_error(errno, "cannot truncate", path_);
        return {};
    }

    Result<void> allocate(uint64_t size) override {
        int error;
        do {
            error = ::posix_fallocate(fd_.get(), 0, static_cast<off_t>(size));
        } while (error == EINTR);
        if (error != 0) return system_error(error, "cannot reserve space for", path_);
        return {};
    }

    Result<uint64_t> size() const override {
        struct stat info;
        if (::fstat(fd_.get(), &info) != 0) return system_error(errno, "cannot stat", path_);
        return static_cast<uint64_t>(info.st_size);
    }

  private:
    static constexpr unsigned kPiecesPerCall = 64;

    OwnedFd fd_;
    std::string path_;
};

class PosixLock : public DirectoryLock {
  public:
    explicit PosixLock(OwnedFd fd) : fd_(std::move(fd)) {}

  private:
    OwnedFd fd_;  // closing it releases the lock
};

/// Some file systems (of networks, mostly) know no fsync of a directory, and order names by themselves.
Result<void> sync_names(const std::string& path) {
    const OwnedFd fd(
        repeat_when_interrupted([&] { return ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC); }));
    if (fd.get() < 0) return system_error(errno, "cannot sync directory", path);
    if (repeat_when_interrupted([&] { return ::fsync(fd.get()); }) == 0) return {};
    if (errno != EINVAL && errno != EOPNOTSUPP) return system_error(errno, "cannot sync directory", path);
    static std::atomic<bool> said{false};
    if (!said.exchange(true))
        log_warning(
            "{}: this file system can't sync directories. Newly created files may be missing after a power "
            "loss",
            path);
    return {};
}

class PosixDisk : public Disk {
  public:
    /// A file beyond the limit of `ulimit -f` is to be an error of the write, as a full disk is; the signal's
    /// default is the end of the process.
    PosixDisk() { ::signal(SIGXFSZ, SIG_IGN); }

    Result<std::unique_ptr<File>> create(const std::string& path) override {
        return open_with(path, O_RDWR | O_CREAT | O_EXCL, "cannot create");
    }

    Result<std::unique_ptr<File>> create_private(const std::string& path) override {
        return open_with(path, O_RDWR | O_CREAT | O_EXCL, "cannot create", 0600);
    }

    Result<std::unique_ptr<File>> open(const std::string& path, bool writable) override {
        return open_with(path, writable ? O_RDWR : O_RDONLY, "cannot open");
    }

    Result<void> remove(const std::string& path) override {
        if (::remove(path.c_str()) != 0) return system_error(errno, "cannot remove", path);
        return {};
    }

    Result<void> rename(const std::string& from, const std::string& to) override {
        if (::rename(from.c_str(), to.c_str()) != 0)
            return system_error(errno, fmt::format("cannot rename {} to", from), to);
        return {};
    }

    Result<void> hard_link(const std::string& existing, const std::string& link) override {
        if (::link(existing.c_str(), link.c_str()) == 0) return {};
        const int number = errno;
        Error error = system_error(number, fmt::format("cannot link {} as", existing), link).error();
        // Like EPERM, these say that no link is possible here, whereas a copy may be (copy_queue.h).
        if (number == EXDEV || number == EMLINK || number == EOPNOTSUPP || number == ENOSYS)
            error.kind = ErrorKind::refused;
        return fail(error);
    }

    Result<std::vector<std::string>> list(const std::string& directory) override {
        DIR* handle = ::opendir(directory.c_str());
        if (handle == nullptr) return system_error(errno, "cannot list", directory);
        std::vector<std::string> names;
        errno = 0;
        while (const dirent* entry = ::readdir(handle)) {
            const std::string_view name = entry->d_name;
            if (name != "." && name != "..") names.emplace_back(name);
            errno = 0;
        }
        const int error = errno;
        ::closedir(handle);
        if (error != 0) return system_error(error, "cannot list", directory);
        std::sort(names.begin(), names.end());
        return names;
    }

    Result<void> make_directory(const std::string& path) override {
        for (size_t end = path.find('/', 1); end != std::string::npos; end = path.find('/', end + 1)) {
            if (auto made = make_one(path.substr(0, end)); !made) return made;
        }
        return make_one(path);
    }

    Result<void> sync_directory(const std::string& path) override {
        return sync_names(path);
    }

    bool exists(const std::string& path) override {
        struct stat info;
        return ::lstat(path.c_str(), &info) == 0;
    }

    Result<std::unique_ptr<DirectoryLock>> lock_directory(const std::string& path) override {
        const std::string name = path + "/LOCK";
        OwnedFd fd(::open(name.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0644));
        if (fd.get() < 0) return system_error(errno, "cannot open", name);
        give_to_folder_owner(name);
        return lock(std::move(fd), LOCK_EX, path, name);
    }

    Result<std::unique_ptr<DirectoryLock>> lock_for_looking(const std::string& path) override {
        const std::string name = path + "/LOCK";
        OwnedFd fd(::open(name.c_str(), O_RDONLY | O_CLOEXEC));
        // A server makes the file before anything else: without it there's nobody to be kept away.
        if (fd.get() < 0 && errno == ENOENT) return std::make_unique<PosixLock>(std::move(fd));
        if (fd.get() < 0) return system_error(errno, "cannot open", name);
        return lock(std::move(fd), LOCK_SH, path, name);
    }

    Result<uint64_t> free_bytes(const std::string& directory) override {
        struct statvfs info;
        if (::statvfs(directory.c_str(), &info) != 0)
            return system_error(errno, "cannot stat the file system of", directory);
        // As on FUSE volumes without statfs, and on a tmpfs without a size.
        if (info.f_blocks == 0)
            return fail(ErrorKind::refused, directory + ": the file system doesn't report its size");
        return static_cast<uint64_t>(info.f_bavail) * info.f_frsize;
    }

    std::string boot_id() override {
        // The kernel reports size 0 for its files, so read_file() can't be used.
        const OwnedFd fd(::open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC));
        std::array<char, 64> text{};
        const ssize_t read = fd.get() < 0 ? -1 : ::read(fd.get(), text.data(), text.size());
        if (read <= 0) return {};
        std::string id(text.data(), static_cast<size_t>(read));
        while (!id.empty() && id.back() == '\n') id.pop_back();
        return id;
    }

  private:
    static Result<std::unique_ptr<DirectoryLock>> lock(OwnedFd fd, int how, const std::string& path,
                                                       const std::string& name) {
        if (repeat_when_interrupted([&] { return ::flock(fd.get(), how | LOCK_NB); }) == 0)
            return std::make_unique<PosixLock>(std::move(fd));
        if (errno == EWOULDBLOCK)
            return fail(ErrorKind::busy,
                        fmt::format("{} is in use by another process (it holds {}); stop that one or "
                                    "choose another `dir`",
                                    path, name));
        Error error = system_error(errno, "cannot lock", name).error();
        error.message +=
            ". Without a lock, two processes could destroy each other's data. Choose another directory, or "
            "mount this one with local locks (NFS: local_lock=flock, SMB: nobrl)";
        return fail(error);
    }

    static Result<std::unique_ptr<File>> open_with(const std::string& path, int flags,
                                                   std::string_view what, mode_t mode = 0644) {
        OwnedFd fd(repeat_when_interrupted([&] { return ::open(path.c_str(), flags | O_CLOEXEC, mode); }));
        if (fd.get() < 0) return system_error(errno, what, path);
        if ((flags & O_CREAT) != 0) give_to_folder_owner(path);
        return std::make_unique<PosixFile>(std::move(fd), path);
    }

    static Result<void> make_one(const std::string& path) {
        if (::mkdir(path.c_str(), 0755) == 0) {
            give_to_folder_owner(path);
            const size_t slash = path.rfind('/');
            const std::string parent =
                slash == std::string::npos ? "." : path.substr(0, std::max<size_t>(slash, 1));
            return sync_names(parent);
        }
        const int error = errno;
        struct stat info;
        if (error == EEXIST && ::stat(path.c_str(), &info) == 0 && S_ISDIR(info.st_mode)) return {};
        return system_error(error, "cannot create directory", path);
    }
};

}  // namespace

FileCache& posix_file_cache() {
    // Never destroyed, because static objects and detached threads may still have files at exit.
    static auto* const cache = new FileCache(*new PosixDisk);
    return *cache;
}

Disk& posix_disk() {
    return posix_file_cache();
}

size_t raise_open_file_limit() {
    constexpr rlim_t kUsualLimit = 1024;
    constexpr rlim_t kEnough = 1 << 20;  // child processes inherit the limit, and some loop up to it
    rlimit limit{};
    if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return kUsualLimit;
    const rlimit raised{std::max(limit.rlim_cur, std::min(limit.rlim_max, kEnough)), limit.rlim_max};
    return ::setrlimit(RLIMIT_NOFILE, &raised) == 0 ? raised.rlim_cur : limit.rlim_cur;
}

}  // namespace torc
