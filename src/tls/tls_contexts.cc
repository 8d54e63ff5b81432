#include "tls/tls_contexts.h"

#include <cstdlib>

namespace torc {
namespace {

/// These directives shape a context. The others only say where TLS is used.
constexpr const char* kDirectives[] = {"tls-cert-file",
                                       "tls-key-file",
                                       "tls-key-file-pass",
                                       "tls-client-cert-file",
                                       "tls-client-key-file",
                                       "tls-client-key-file-pass",
                                       "tls-dh-params-file",
                                       "tls-ca-cert-file",
                                       "tls-ca-cert-dir",
                                       "tls-auth-clients",
                                       "tls-protocols",
                                       "tls-ciphers",
                                       "tls-ciphersuites",
                                       "tls-prefer-server-ciphers",
                                       "tls-session-caching",
                                       "tls-session-cache-size",
                                       "tls-session-cache-timeout"};

TlsPeerCheck check_of_clients(const Config& config) {
    const std::string wanted = config.text("tls-auth-clients");
    if (wanted == "no") return TlsPeerCheck::none;
    return wanted == "optional" ? TlsPeerCheck::if_shown : TlsPeerCheck::always;
}

TlsSettings settings_for_accepting(const Config& config) {
    TlsSettings settings;
    settings.certificate = config.text("tls-cert-file");
    settings.key = config.text("tls-key-file");
    settings.key_password = config.text("tls-key-file-pass");
    settings.authorities_file = config.text("tls-ca-cert-file");
    settings.authorities_directory = config.text("tls-ca-cert-dir");
    settings.protocols = config.text("tls-protocols");
    settings.ciphers = config.text("tls-ciphers");
    settings.cipher_suites = config.text("tls-ciphersuites");
    settings.dh_parameters = config.text("tls-dh-params-file");
    settings.peer_check = check_of_clients(config);
    settings.prefers_own_ciphers = config.text("tls-prefer-server-ciphers") == "yes";
    settings.caches_sessions = config.text("tls-session-caching") == "yes";
    settings.cached_sessions = std::atoll(config.text("tls-session-cache-size").c_str());
    settings.cached_seconds = std::atoll(config.text("tls-session-cache-timeout").c_str());
    return settings;
}

/// Outgoing connections use the client certificate, if one is configured.
TlsSettings settings_for_connecting(const Config& config) {
    TlsSettings settings = settings_for_accepting(config);
    settings.peer_check = TlsPeerCheck::always;
    if (const std::string own = config.text("tls-client-cert-file"); !own.empty()) {
        settings.certificate = own;
        settings.key = config.text("tls-client-key-file");
        settings.key_password = config.text("tls-client-key-file-pass");
    }
    return settings;
}

}  // namespace

bool TlsContexts::are_wanted() const {
    return config_.text("tls-port") != "0" || config_.text("tls-cluster") == "yes" ||
           config_.text("tls-replication") == "yes";
}

Result<void> TlsContexts::renew() {
    if (!are_wanted()) return {};
    TlsSettings accepting = settings_for_accepting(config_);
    if (accepting.certificate.empty())
        return fail(ErrorKind::invalid, "TLS needs a certificate: set tls-cert-file and tls-key-file");
    const bool checks_peers = accepting.peer_check != TlsPeerCheck::none ||
                              config_.text("tls-cluster") == "yes" ||
                              config_.text("tls-replication") == "yes";
    if (checks_peers && accepting.authorities_file.empty() && accepting.authorities_directory.empty())
        return fail(ErrorKind::invalid,
                    "TLS needs CA certificates to verify peers: set tls-ca-cert-file or tls-ca-cert-dir, or, "
                    "if clients need no certificate, tls-auth-clients no");
    auto fresh_accepting = TlsContext::make(TlsContext::Side::server, accepting);
    if (!fresh_accepting) return fail(fresh_accepting.error());
    accepting.peer_check = TlsPeerCheck::always;
    auto fresh_accepting_peers = TlsContext::make(TlsContext::Side::server, accepting);
    if (!fresh_accepting_peers) return fail(fresh_accepting_peers.error());
    auto fresh_connecting = TlsContext::make(TlsContext::Side::client, settings_for_connecting(config_));
    if (!fresh_connecting) return fail(fresh_connecting.error());
    const std::lock_guard guard(mutex_);
    accepting_ = std::move(*fresh_accepting);
    accepting_peers_ = std::move(*fresh_accepting_peers);
    connecting_ = std::move(*fresh_connecting);
    return {};
}

void TlsContexts::watch_directives() {
    for (const char* name : kDirectives) config_.on_change(name, [this] { return renew(); });
}

TlsContexts::Context TlsContexts::for_accepting() const {
    const std::lock_guard guard(mutex_);
    return accepting_;
}

TlsContexts::Context TlsContexts::for_accepting_peers() const {
    const std::lock_guard guard(mutex_);
    return accepting_peers_;
}

TlsContexts::Context TlsContexts::for_connecting() const {
    const std::lock_guard guard(mutex_);
    return connecting_;
}

}  // namespace torc
