#include "server/process.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <exception>
#include <fstream>
#include <new>
#include <system_error>

#include "base/config/config_file.h"
#include "base/io/file_cache.h"
#include "base/io/log.h"
#include "base/memory/allocator.h"

namespace torc {
namespace {

/// Descriptors that aren't clients: listening sockets, loops, links to peers and some data files.
constexpr int64_t kOwnFiles = 1024;
/// With a small limit, at most a quarter of it is kept for ourselves.
constexpr int64_t kLeastOwnFiles = 64;
/// One for each shard, and some for tables that merges are replacing.
constexpr int64_t kTableFiles = 1100;

}  // namespace

Result<void> daemonize() {
    const pid_t child = ::fork();
    if (child < 0) return fail(ErrorKind::refused, fmt::format("daemonize: fork: {}", std::strerror(errno)));
    if (child > 0) ::_exit(0);
    ::setsid();
    resume_after_fork();
    if (const int null = ::open("/dev/null", O_RDWR); null >= 0) {
        for (const int standard : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) ::dup2(null, standard);
        if (null > STDERR_FILENO) ::close(null);
    }
    return {};
}

PidFile::PidFile(std::string path) : path_(std::move(path)) {
    if (path_.empty()) return;
    std::ofstream file(path_, std::ios::trunc);
    file << ::getpid() << '\n';
    if (!file.flush()) {
        log_warning("Can't write the pid file {}: {}", path_, std::strerror(errno));
        path_.clear();
    }
}

void PidFile::remove() {
    if (!path_.empty()) ::unlink(path_.c_str());
    path_.clear();
}

void hide_secret_arguments(int argc, char** argv) {
    if (argc < 2) return;
    // The kernel shows the bytes from the first argument to the end of the last, which it placed side by
    // side.
    char* const end = argv[argc - 1] + std::strlen(argv[argc - 1]) + 1;
    char* next = argv[1];
    for (const std::string& argument : without_secrets({argv + 1, argv + argc}))
        next = std::copy_n(argument.c_str(), argument.size() + 1, next);
    std::fill(next, end, '\0');
}

FileRoom make_room_for_files(int64_t clients) {
    const auto wanted = static_cast<rlim_t>(clients + kOwnFiles + kTableFiles);
    if (rlimit limit{}; ::getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur < wanted) {
        const rlimit raised{wanted, std::max(limit.rlim_max, wanted)};
        (void)::setrlimit(RLIMIT_NOFILE, &raised);  // only root may raise the hard limit
    }
    const auto files = static_cast<int64_t>(raise_open_file_limit());
    const int64_t own = std::clamp(files / 4, kLeastOwnFiles, kOwnFiles);
    const int64_t fitting = std::clamp<int64_t>(files - own, 1, clients);
    // Data files can be opened again at any time, so they get only what clients leave, and half of our own.
    return {fitting, static_cast<size_t>(std::max<int64_t>(files - fitting - own, 0) + own / 2)};
}

void exit_when_out_of_memory() {
    static const std::terminate_handler usual = std::get_terminate();
    std::set_terminate([] {
        try {
            if (const auto error = std::current_exception()) std::rethrow_exception(error);
            usual();
        } catch (const std::system_error& error) {
            if (error.code() != std::errc::resource_unavailable_try_again) usual();
            std::fputs("torc-server: can't start a thread: raise ulimit -v or -u, or lower io-threads\n", stderr);
        } catch (const std::bad_alloc&) {
            std::fputs("torc-server: out of memory: raise the limit of the process, or lower maxmemory\n", stderr);
        } catch (...) {
            usual();
        }
        ::_exit(1);
    });
}

}  // namespace torc
