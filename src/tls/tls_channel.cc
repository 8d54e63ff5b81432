#include "tls/tls_channel.h"

#include <arpa/inet.h>
#include <fmt/ranges.h>
#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509_vfy.h>
#include <openssl/x509v3.h>

#include <algorithm>

#include "base/check.h"

namespace torc {
namespace {

/// The largest payload of a TLS record.
constexpr size_t kRecordBytes = 16 << 10;
constexpr size_t kMinRoom = 256;

TlsChannel& channel_of(BIO* bio) {
    return *static_cast<TlsChannel*>(BIO_get_data(bio));
}

int read_incoming(BIO* bio, char* to, int room) {
    BIO_clear_retry_flags(bio);
    Buffer& from = channel_of(bio).incoming();
    if (from.empty()) {
        BIO_set_retry_read(bio);
        return -1;
    }
    const size_t bytes = std::min(from.size(), static_cast<size_t>(room));
    std::memcpy(to, from.data(), bytes);
    from.consume(bytes);
    return static_cast<int>(bytes);
}

int write_outgoing(BIO* bio, const char* from, int bytes) {
    channel_of(bio).outgoing().append({from, static_cast<size_t>(bytes)});
    return bytes;
}

long control(BIO* /*bio*/, int command, long /*number*/, void* /*pointer*/) {
    return command == BIO_CTRL_FLUSH ? 1 : 0;
}

bool is_address(const std::string& host) {
    unsigned char bytes[16];
    return ::inet_pton(AF_INET, host.c_str(), bytes) == 1 || ::inet_pton(AF_INET6, host.c_str(), bytes) == 1;
}

bool is_for(X509* certificate, std::string name) {
    if (is_address(name)) return X509_check_ip_asc(certificate, name.c_str(), 0) == 1;
    if (name.ends_with('.')) name.pop_back();
    return X509_check_host(certificate, name.c_str(), name.size(), X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS,
                           nullptr) == 1;
}

/// An earlier error in this thread's queue would be taken for that of the next call. Clearing the queue costs
/// as much as the rest of a short read.
void forget_old_errors() {
    if (ERR_peek_error() != 0) ERR_clear_error();
}

/// Returns the BIO through which OpenSSL uses a channel's buffers.
const BIO_METHOD* buffers_method() {
    static const BIO_METHOD* const method = [] {
        BIO_METHOD* const made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "torc buffers");
        TORC_CHECK(made != nullptr);
        BIO_meth_set_read(made, read_incoming);
        BIO_meth_set_write(made, write_outgoing);
        BIO_meth_set_ctrl(made, control);
        return made;
    }();
    return method;
}

/// Keeps NUL bytes, so that a name can't pass for a prefix of itself.
void append_as_utf8(std::vector<std::string>& names, const ASN1_STRING* text) {
    unsigned char* bytes = nullptr;
    const int length = ASN1_STRING_to_UTF8(&bytes, text);
    if (length > 0) names.emplace_back(reinterpret_cast<const char*>(bytes), static_cast<size_t>(length));
    OPENSSL_free(bytes);
}

}  // namespace

TlsChannel::TlsChannel(std::shared_ptr<const TlsContext> context, const std::string& host)
    : context_(std::move(context)), ssl_(SSL_new(context_->get())) {
    TORC_CHECK(ssl_ != nullptr);
    BIO* const buffers = BIO_new(buffers_method());
    TORC_CHECK(buffers != nullptr);
    BIO_set_data(buffers, this);
    BIO_set_init(buffers, 1);
    SSL_set_bio(ssl_, buffers, buffers);
    if (context_->side() == TlsContext::Side::server) {
        SSL_set_accept_state(ssl_);
        return;
    }
    SSL_set_connect_state(ssl_);
    const std::string& name = context_->server_name().empty() ? host : context_->server_name();
    if (!name.empty() && !is_address(name)) SSL_set_tlsext_host_name(ssl_, name.c_str());
    const TlsHostCheck check = context_->peer_names().host;
    if (check == TlsHostCheck::all || (check == TlsHostCheck::dns_names && !is_address(host)))
        checked_host_ = host;
}

TlsChannel::~TlsChannel() {
    SSL_free(ssl_);
}

TlsChannel::State TlsChannel::shake_hands() {
    if (state_ != State::handshake) return state_;
    forget_old_errors();
    const int result = SSL_do_handshake(ssl_);
    if (result == 1)
        check_peer_name();
    else
        note_failure(result);
    return state_;
}

/// OpenSSL's own check takes one address at most, which must match as well as a DNS name, and it skips
/// resumed sessions.
void TlsChannel::check_peer_name() {
    std::vector<std::string> wanted = context_->peer_names().names;
    if (!checked_host_.empty() && !std::ranges::contains(wanted, checked_host_))
        wanted.push_back(checked_host_);
    X509* const certificate = SSL_get0_peer_certificate(ssl_);
    const auto matches = [certificate](const std::string& name) {
        return certificate != nullptr && is_for(certificate, name);
    };
    if (wanted.empty() || std::ranges::any_of(wanted, matches)) {
        state_ = State::open;
        return;
    }
    state_ = State::broken;
    failure_ = fmt::format(
        "the peer's certificate is not for '{}'. If it is the right peer, give a name that the "
        "certificate has as tls-expected-peer-name",
        fmt::join(wanted, "' or '"));
}

std::vector<std::string> TlsChannel::peer_names(NameField field) const {
    std::vector<std::string> names;
    const X509* const certificate = SSL_get0_peer_certificate(ssl_);
    if (certificate == nullptr || SSL_get_verify_result(ssl_) != X509_V_OK) return names;
    if (field == NameField::common_name) {
        const X509_NAME* const subject = X509_get_subject_name(certificate);
        const int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
        if (at >= 0) append_as_utf8(names, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));
        return names;
    }
    auto* const all =
        static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr));
    for (int i = 0; i < sk_GENERAL_NAME_num(all); ++i) {
        const GENERAL_NAME* const name = sk_GENERAL_NAME_value(all, i);
        if (name->type == GEN_URI) append_as_utf8(names, name->d.uniformResourceIdentifier);
    }
    GENERAL_NAMES_free(all);
    return names;
}

TlsChannel::State TlsChannel::open(Buffer& into) {
    // A call without new input is useless, unless the last record didn't fit.
    while (state_ == State::open && (!incoming_.empty() || SSL_pending(ssl_) != 0)) {
        const size_t room = std::clamp(incoming_.size(), kMinRoom, kRecordBytes);
        forget_old_errors();
        const int got = SSL_read(ssl_, into.prepare(room), static_cast<int>(room));
        if (got > 0)
            into.commit(static_cast<size_t>(got));
        else
            note_failure(got);
    }
    return state_;
}

void TlsChannel::seal(std::string_view bytes) {
    if (bytes.empty() || (state_ != State::open && state_ != State::ended)) return;
    forget_old_errors();
    size_t sealed = 0;
    const int result = SSL_write_ex(ssl_, bytes.data(), bytes.size(), &sealed);
    if (result != 1) note_failure(result);
}

void TlsChannel::say_goodbye() {
    if (state_ == State::open || state_ == State::ended) (void)SSL_shutdown(ssl_);
}

/// A call that only needs more input is no failure.
void TlsChannel::note_failure(int result) {
    const int error = SSL_get_error(ssl_, result);
    if (error == SSL_ERROR_WANT_READ) return;
    if (error == SSL_ERROR_ZERO_RETURN) {
        state_ = State::ended;
        return;
    }
    state_ = State::broken;
    failure_ = take_tls_error();
    if (const long verdict = SSL_get_verify_result(ssl_); verdict != X509_V_OK)
        failure_ += std::string(": ") + X509_verify_cert_error_string(verdict);
}

}  // namespace torc
