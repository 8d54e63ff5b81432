// What `torc` is told of how to speak with a server: redis-cli's options about TLS.
#pragma once

#include <string>

#include "base/result.h"
#include "base/text/command_line.h"
#include "client/server_socket.h"

namespace torc {

class ServerOptions {
  public:
    /// Declares these options. This object must stay in place until `line` has been parsed.
    void add_to(CommandLine& line);

    /// An error if there are options about TLS where it isn't used. `has_tls`: it is, for another server.
    Result<void> check_use(bool has_tls = false) const;
    /// `host_and_port` with them. An error: a file that can't be used.
    Result<ServerAddress> address(std::string host_and_port) const {
        return address(std::move(host_and_port), has_tls_);
    }
    /// Of another server, which may speak TLS where this one doesn't.
    Result<ServerAddress> address(std::string host_and_port, bool has_tls) const;

  private:
    bool has_tls_ = false, is_insecure_ = false;
    std::string first_;  // of the options that need --tls
    std::string name_;
    TlsSettings settings_;
};

}  // namespace torc
