// Looks up the addresses of a host without blocking the caller. All of Torc's lookups go through this class.
//
// getaddrinfo() can't be interrupted, so each name gets a detached thread. A slow name therefore delays no
// other name, and neither the caller nor the end of the process has to wait for it. Only the system's
// resolver limits the time (resolv.conf), and nothing is cached.
//
// Thread rule: any thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>
#include <string>

#include "base/io/owned_fd.h"
#include "base/result.h"

struct addrinfo;

namespace torc {

class NameLookup {
  public:
    /// A further lookup fails at once while this many are running.
    static constexpr size_t kMaxRunning = 256;

    /// Joins the running lookup of the same host and port, if there is one. The lookup of an IP address is
    /// done when this returns. To give up, drop the pointer.
    static std::shared_ptr<const NameLookup> start(const std::string& host, const std::string& port);

    NameLookup() = default;
    NameLookup(const NameLookup&) = delete;
    NameLookup& operator=(const NameLookup&) = delete;
    ~NameLookup();

    bool is_done() const { return is_done_.load(); }
    /// Becomes readable when the lookup is done. Poll it only after is_done() was false, and never read it.
    int fd() const { return done_fd_.get(); }
    /// Blocks until the lookup is done, or returns false once `interrupt_fd` is readable. That may be -1.
    bool wait(int interrupt_fd) const;
    /// Requires is_done(). Returns a list of at least one address for TCP, which lives as long as this
    /// object, or ErrorKind::not_found. The error doesn't name the host.
    Result<const addrinfo*> addresses() const;

  private:
    void ask_resolver(const std::string& host, const std::string& port, int flags);
    void finish();

    OwnedFd done_fd_;
    addrinfo* found_ = nullptr;
    std::string failure_;
    std::atomic<bool> is_done_{false};
};

}  // namespace torc
