// Bounds how long a client may resume a TLS session.
//
// A resumed handshake checks no certificate, and TLS 1.3 answers it with a fresh ticket, so OpenSSL alone
// lets a client resume forever. Here a session ends `cached_seconds` after its full handshake, or when a
// certificate of the client's chain expires, whichever comes first.
#pragma once

#include "tls/tls_context.h"

namespace torc {

/// Call it before the context is shared.
void configure_resumption(ssl_ctx_st* context, const TlsSettings& settings);

}  // namespace torc
