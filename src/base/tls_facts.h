// The certificates that a node has loaded, for INFO and the metrics.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace torc {

struct CertificateFacts {
    std::string role;                     // "server", "client" or "ca"
    std::string serial;                   // hexadecimal
    int64_t starts_s = 0, expires_s = 0;  // Unix time
};

struct TlsFacts {
    /// One for each role that is configured. Empty while TLS is off.
    std::vector<CertificateFacts> certificates;
    /// The files have changed and can't be used, so the node still uses the earlier ones.
    bool is_reload_failing = false;
};

}  // namespace torc
