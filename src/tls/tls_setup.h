// The contexts that a node builds from one reading of its TLS files, and what would keep peers from
// connecting with them. A setup is immutable.
//
// Thread rule: any thread. load() and file_versions() wait for the disk.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "base/tls_facts.h"
#include "tls/tls_context.h"

namespace torc {

struct NodeTlsSettings {
    TlsSettings accepting, connecting;
    bool secures_bus = false;
};

/// Returns a text that changes when one of the files is written, replaced or removed. It follows symbolic
/// links.
std::string file_versions(const NodeTlsSettings& settings);

struct TlsSetup {
    /// An error names the file and its problem.
    static Result<std::shared_ptr<const TlsSetup>> load(const NodeTlsSettings& settings);

    /// Returns the reasons why clients or other nodes can't connect at this Unix time.
    std::vector<std::string> faults(int64_t now_s) const;
    /// Returns the certificate of each role that expires first. A CA bundle may hold retired certificates, so
    /// expired ones count there only if all have expired.
    std::vector<CertificateFacts> next_to_expire(int64_t now_s) const;

    NodeTlsSettings settings;
    std::string versions;  // file_versions(), from before the files were read
    std::shared_ptr<const TlsContext> accepting, accepting_peers, connecting;
    std::vector<CertificateFacts> server_chain, client_chain, authorities;
    std::vector<std::string> lasting_faults;  // those that don't depend on the time
};

}  // namespace torc
