// A connection to a server elsewhere, for CommandPipe.
#pragma once

#include <memory>
#include <string>

#include "base/io/owned_fd.h"
#include "base/result.h"
#include "tls/tls_relay.h"

namespace torc {

/// Where a server is, and how to speak with it.
struct ServerAddress {
    std::string host_and_port = "127.0.0.1:6379";     // an IPv6 host in brackets
    std::shared_ptr<const TlsContext> tls = nullptr;  // null: plain
    std::string tls_name = {};  // the server's, for one that has several (SNI); empty: not told
};

class ServerConnection {
  public:
    explicit ServerConnection(OwnedFd plain) : plain_(std::move(plain)) {}
    explicit ServerConnection(std::unique_ptr<TlsRelay> relay) : relay_(std::move(relay)) {}

    /// A socket that blocks.
    int get() const { return relay_ ? relay_->fd() : plain_.get(); }

  private:
    OwnedFd plain_;
    std::unique_ptr<TlsRelay> relay_;
};

/// How long a call on the socket may block; 0: for ever.
void set_timeouts(int fd, int seconds);

/// All addresses of a name are tried, each for some seconds. The error names what was tried.
Result<ServerConnection> connect_to(const ServerAddress& address);

}  // namespace torc
