#include "tls/session_resumption.h"

#include <openssl/ssl.h>

#include <algorithm>
#include <cstring>
#include <ctime>
#include <optional>

#include "tls/certificate_dates.h"

namespace torc {
namespace {

/// OpenSSL resumes only sessions with the same context id.
constexpr unsigned char kSessionContext[] = "torc";

/// After a full handshake: the Unix time from which its session must not be resumed.
int64_t resumption_deadline(const SSL* ssl) {
    int64_t deadline = SSL_SESSION_get_time(SSL_get_session(ssl)) + SSL_CTX_get_timeout(SSL_get_SSL_CTX(ssl));
    const STACK_OF(X509)* const chain = SSL_get0_verified_chain(ssl);
    for (int i = 0; i < sk_X509_num(chain); ++i)
        deadline = std::min(deadline, facts_of(*sk_X509_value(chain, i)).expires_s);
    return deadline;
}

std::optional<int64_t> deadline_in_ticket(SSL_SESSION* session) {
    void* data = nullptr;
    size_t bytes = 0;
    int64_t deadline = 0;
    if (SSL_SESSION_get0_ticket_appdata(session, &data, &bytes) != 1 || bytes != sizeof deadline)
        return std::nullopt;
    std::memcpy(&deadline, data, bytes);
    return deadline;
}

/// The tickets of a resumed session inherit its deadline.
int on_new_ticket(SSL* ssl, void* /*argument*/) {
    if (SSL_session_reused(ssl) == 1) return 1;
    const int64_t deadline = resumption_deadline(ssl);
    return SSL_SESSION_set1_ticket_appdata(SSL_get_session(ssl), &deadline, sizeof deadline);
}

SSL_TICKET_RETURN on_presented_ticket(SSL* /*ssl*/, SSL_SESSION* session, const unsigned char* /*key_name*/,
                                      size_t /*key_name_bytes*/, SSL_TICKET_STATUS status,
                                      void* /*argument*/) {
    const bool is_decrypted = status == SSL_TICKET_SUCCESS || status == SSL_TICKET_SUCCESS_RENEW;
    if (!is_decrypted || std::time(nullptr) >= deadline_in_ticket(session).value_or(0))
        return SSL_TICKET_RETURN_IGNORE_RENEW;  // a full handshake follows
    return status == SSL_TICKET_SUCCESS ? SSL_TICKET_RETURN_USE : SSL_TICKET_RETURN_USE_RENEW;
}

/// Only clients of TLS 1.2 and below that take no tickets use the server's cache.
int on_cached_session(SSL* ssl, SSL_SESSION* session) {
    if (SSL_version(ssl) < TLS1_3_VERSION) {
        // OpenSSL still resumes a session during the second in which its timeout ends.
        const int64_t seconds = resumption_deadline(ssl) - SSL_SESSION_get_time(session) - 1;
        SSL_SESSION_set_timeout(session, std::max<int64_t>(seconds, 0));
    }
    return 0;  // no reference to the session is kept
}

}  // namespace

void configure_resumption(SSL_CTX* context, const TlsSettings& settings) {
    SSL_CTX_set_session_id_context(context, kSessionContext, sizeof kSessionContext - 1);
    // OpenSSL would take a timeout of 0 for two hours.
    if (!settings.caches_sessions || settings.cached_seconds == 0) {
        SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
        SSL_CTX_set_options(context, SSL_OP_NO_TICKET);
        SSL_CTX_set_num_tickets(context, 0);
        return;
    }
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_SERVER);
    SSL_CTX_sess_set_cache_size(context, settings.cached_sessions);
    SSL_CTX_set_timeout(context, settings.cached_seconds);
    SSL_CTX_set_session_ticket_cb(context, on_new_ticket, on_presented_ticket, nullptr);
    SSL_CTX_sess_set_new_cb(context, on_cached_session);
}

}  // namespace torc
