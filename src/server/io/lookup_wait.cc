#include "server/io/lookup_wait.h"

#include <fcntl.h>
#include <sys/signalfd.h>

#include <cerrno>
#include <csignal>
#include <cstring>

#include "base/io/owned_fd.h"

namespace torc {

Result<void> watch_lookup(const NameLookup& lookup, Descriptor& done) {
    // One loop may wait for the same lookup several times, and epoll takes each descriptor only once.
    OwnedFd copy(::fcntl(lookup.fd(), F_DUPFD_CLOEXEC, 0));
    if (copy.get() < 0) return fail(ErrorKind::io, std::strerror(errno));
    IoError error;
    (void)done.assign(copy.get(), error);
    if (error) return fail(ErrorKind::io, error.message());
    copy.release();
    return {};
}

Result<void> await_lookup_or_stop_signal(const NameLookup& lookup) {
    if (lookup.is_done()) return {};
    sigset_t stop_signals;
    sigemptyset(&stop_signals);
    for (const int signal : {SIGTERM, SIGINT}) sigaddset(&stop_signals, signal);
    const OwnedFd signalled(::signalfd(-1, &stop_signals, SFD_CLOEXEC));
    if (signalled.get() < 0) return fail(ErrorKind::io, std::strerror(errno));
    if (!lookup.wait(signalled.get()))
        return fail(ErrorKind::io, "a signal has interrupted the lookup of the name");
    return {};
}

}  // namespace torc
