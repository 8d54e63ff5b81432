#include "client/name_lookup.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <poll.h>
#include <pthread.h>
#include <sys/eventfd.h>

#include <cerrno>
#include <cstring>
#include <map>
#include <mutex>
#include <system_error>
#include <thread>
#include <utility>

#include "base/check.h"
#include "base/memory/allocator.h"

namespace torc {
namespace {

struct RunningLookups {
    std::mutex mutex;
    std::map<std::pair<std::string, std::string>, std::shared_ptr<NameLookup>> by_host_and_port;
};

/// The object is never destroyed, because its threads may outlive main().
RunningLookups& running_lookups() {
    static auto* const running = new RunningLookups;
    return *running;
}

bool is_ip_address(const std::string& host) {
    in6_addr bytes{};
    return ::inet_pton(AF_INET, host.c_str(), &bytes) == 1 ||
           ::inet_pton(AF_INET6, host.c_str(), &bytes) == 1;
}

}  // namespace

std::shared_ptr<const NameLookup> NameLookup::start(const std::string& host, const std::string& port) {
    auto lookup = std::make_shared<NameLookup>();
    if (is_ip_address(host)) {
        lookup->ask_resolver(host, port, AI_NUMERICHOST);
        lookup->finish();
        return lookup;
    }
    const auto refuse = [&lookup](std::string failure) {
        lookup->failure_ = std::move(failure);
        lookup->finish();
        return lookup;
    };
    RunningLookups& running = running_lookups();
    const std::lock_guard guard(running.mutex);
    if (const auto same = running.by_host_and_port.find({host, port}); same != running.by_host_and_port.end())
        return same->second;
    if (running.by_host_and_port.size() >= kMaxRunning) return refuse("too many names are being looked up");
    lookup->done_fd_ = OwnedFd(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
    if (lookup->fd() < 0) return refuse(std::strerror(errno));
    try {
        std::thread([&running, lookup, host, port] {
            choose_heap(0);
            pthread_setname_np(pthread_self(), "torc-lookup");
            lookup->ask_resolver(host, port, 0);
            const std::lock_guard finishing(running.mutex);
            running.by_host_and_port.erase({host, port});
            lookup->finish();
        }).detach();
    } catch (const std::system_error& error) {
        return refuse("no thread can be started for the lookup: " + error.code().message());
    }
    running.by_host_and_port[{host, port}] = lookup;
    return lookup;
}

NameLookup::~NameLookup() {
    if (found_ != nullptr) ::freeaddrinfo(found_);
}

bool NameLookup::wait(int interrupt_fd) const {
    pollfd both[] = {{fd(), POLLIN, 0}, {interrupt_fd, POLLIN, 0}};
    while (!is_done())
        if (::poll(both, 2, -1) > 0) break;
    return is_done();
}

Result<const addrinfo*> NameLookup::addresses() const {
    TORC_CHECK(is_done());
    if (found_ == nullptr) return fail(ErrorKind::not_found, failure_);
    return found_;
}

void NameLookup::ask_resolver(const std::string& host, const std::string& port, int flags) {
    addrinfo hints{};
    hints.ai_socktype = SOCK_STREAM;
    hints.ai_flags = flags;
    addrinfo* found = nullptr;
    if (const int error = ::getaddrinfo(host.c_str(), port.c_str(), &hints, &found); error != 0)
        failure_ = ::gai_strerror(error);
    else
        found_ = found;
}

void NameLookup::finish() {
    is_done_ = true;
    if (fd() >= 0) (void)::eventfd_write(fd(), 1);
}

}  // namespace torc
