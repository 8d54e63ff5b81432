// The TLS options of `torc`, which are those of redis-cli.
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

    /// Fails if TLS options are given without --tls. `has_tls` says that another server uses them.
    Result<void> check_use(bool has_tls = false) const;
    /// Adds the TLS settings to an address. Fails if one of their files can't be used.
    Result<ServerAddress> address(std::string host_and_port) const {
        return address(std::move(host_and_port), has_tls_);
    }
    /// This overload is for a second server, to which --tls doesn't apply.
    Result<ServerAddress> address(std::string host_and_port, bool has_tls) const;

  private:
    bool has_tls_ = false, is_insecure_ = false, accepts_any_name_ = false;
    std::string first_;  // the first option that needs --tls
    std::string expected_names_;
    TlsSettings settings_;
};

}  // namespace torc
