// The node's TLS contexts for incoming and outgoing connections, built from the tls-* directives. CONFIG SET
// renews them, and existing connections keep theirs.
//
// Thread rule: any thread.
#pragma once

#include <memory>
#include <mutex>

#include "base/config/config.h"
#include "base/result.h"
#include "tls/tls_context.h"

namespace torc {

class TlsContexts {
  public:
    using Context = std::shared_ptr<const TlsContext>;

    /// `config` must outlive it.
    explicit TlsContexts(Config& config) : config_(config) {}

    /// True if a directive enables TLS for a port, the bus or replication.
    bool are_wanted() const;
    /// Rebuilds the contexts, if they are wanted. An error names the file and changes nothing.
    Result<void> renew();
    /// Has CONFIG SET call renew().
    void watch_directives();

    /// Null before renew(), or while they aren't wanted.
    Context for_accepting() const;
    /// Other nodes must present a certificate, even if clients needn't.
    Context for_accepting_peers() const;
    Context for_connecting() const;

  private:
    Config& config_;
    mutable std::mutex mutex_;
    Context accepting_, accepting_peers_, connecting_;
};

}  // namespace torc
