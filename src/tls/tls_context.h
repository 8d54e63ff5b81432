// The certificate, trusted authorities and ciphers that TLS connections share. A context is immutable. A new
// certificate needs a new context, and connections keep the one that they began with.
//
// Thread rule: any thread.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/result.h"

struct ssl_ctx_st;

namespace torc {

/// Whether the other side has to show a certificate that an authority of ours has signed.
enum class TlsPeerCheck : uint8_t { none, if_shown, always };

/// Which hosts a client looks for in the certificate of the server that it has dialled.
enum class TlsHostCheck : uint8_t { none, dns_names, all };

/// Whose certificate is accepted. It must be for one of `names`, or for the host if that is checked. With
/// neither, its signature is enough.
struct TlsPeerNames {
    std::vector<std::string> names = {};  // DNS names or IP addresses; ".example.com" stands for all below it
    TlsHostCheck host = TlsHostCheck::none;

    /// The names in `expected`, which spaces separate, or `otherwise` if it has none.
    static TlsPeerNames parse(const std::string& expected, TlsPeerNames otherwise);
};

struct TlsSettings {
    // Files are PEM.
    std::string certificate, key, key_password;  // without `key`, the certificate's file holds it
    std::string authorities_file, authorities_directory;
    std::string protocols;               // "TLSv1.2 TLSv1.3"; empty: these two
    std::string ciphers, cipher_suites;  // up to TLS 1.2, and from 1.3 on; empty: OpenSSL's
    std::string groups;                  // for the key exchange; empty: OpenSSL's
    std::string dh_parameters;           // empty: OpenSSL's
    TlsPeerCheck peer_check = TlsPeerCheck::always;
    TlsPeerNames peer_names;
    std::string server_name;  // a client's SNI; empty: the host
    bool prefers_own_ciphers = false;
    bool caches_sessions = true;
    int64_t cached_sessions = 20480, cached_seconds = 300;
};

class TlsContext {
  public:
    enum class Side : uint8_t { server, client };

    /// Reads the files. An error names the file and its problem.
    static Result<std::shared_ptr<const TlsContext>> make(Side side, const TlsSettings& settings);
    ~TlsContext();
    TlsContext(const TlsContext&) = delete;
    TlsContext& operator=(const TlsContext&) = delete;

    Side side() const { return side_; }
    ssl_ctx_st* get() const { return context_; }
    const TlsPeerNames& peer_names() const { return peer_names_; }
    const std::string& server_name() const { return server_name_; }

  private:
    TlsContext(Side side, ssl_ctx_st* context, const TlsSettings& settings)
        : side_(side),
          context_(context),
          peer_names_(settings.peer_names),
          server_name_(settings.server_name) {}

    const Side side_;
    ssl_ctx_st* const context_;
    const TlsPeerNames peer_names_;
    const std::string server_name_;
};

/// Returns the reason for this thread's last OpenSSL failure, such as "key values mismatch", and clears it.
std::string take_tls_error();

}  // namespace torc
