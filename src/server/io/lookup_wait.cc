#include "server/io/lookup_wait.h"

#include <fcntl.h>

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
    done.assign(copy.get(), error);
    if (error) return fail(ErrorKind::io, error.message());
    copy.release();
    return {};
}

Result<void> await_lookup_or_stop_signal(const NameLookup& lookup) {
    if (lookup.is_done()) return {};
    try {
        asio::io_context context;
        Descriptor done(context.get_executor());
        if (auto watched = watch_lookup(lookup, done); !watched) return watched;
        asio::signal_set signals(context, SIGTERM, SIGINT);
        done.async_wait(Descriptor::wait_read, [](const IoError&) {});
        signals.async_wait([](const IoError&, int) {});
        context.run_one();
    } catch (const boost::system::system_error& error) {  // no descriptor is left
        return fail(ErrorKind::io, error.code().message());
    }
    if (!lookup.is_done()) return fail(ErrorKind::io, "a signal has interrupted the lookup of the name");
    return {};
}

}  // namespace torc
