#include "tls/tls_context.h"

#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>

#include <ranges>
#include <sstream>
#include <string_view>

#include <cstring>
#include "base/check.h"
#include "tls/session_resumption.h"

namespace torc {
namespace {

struct Protocol {
    std::string_view name;
    uint64_t switched_off;
};
constexpr Protocol kProtocols[] = {{"tlsv1", SSL_OP_NO_TLSv1},
                                   {"tlsv1.1", SSL_OP_NO_TLSv1_1},
                                   {"tlsv1.2", SSL_OP_NO_TLSv1_2},
                                   {"tlsv1.3", SSL_OP_NO_TLSv1_3}};
constexpr uint64_t kOld = SSL_OP_NO_TLSv1 | SSL_OP_NO_TLSv1_1;
constexpr uint64_t kAll = kOld | SSL_OP_NO_TLSv1_2 | SSL_OP_NO_TLSv1_3;

std::unexpected<Error> wrong(std::string_view what, std::string_view file) {
    return fail(ErrorKind::invalid, fmt::format("{} {}: {}", what, file, take_tls_error()));
}

/// Without this callback OpenSSL would prompt on the terminal.
int give_password(char* to, int room, int /*writing*/, void* password) {
    const auto& text = *static_cast<const std::string*>(password);
    if (text.size() > static_cast<size_t>(room)) return -1;
    text.copy(to, text.size());
    return static_cast<int>(text.size());
}

Result<void> choose_protocols(SSL_CTX* context, const std::string& wanted) {
    uint64_t off = wanted.empty() ? kOld : kAll;
    std::istringstream words(wanted);
    for (std::string word; words >> word;) {
        for (char& letter : word)
            letter = static_cast<char>(std::tolower(static_cast<unsigned char>(letter)));
        uint64_t found = 0;
        for (const Protocol& protocol : kProtocols)
            if (protocol.name == word) found = protocol.switched_off;
        if (found == 0)
            return fail(
                ErrorKind::invalid,
                fmt::format("the protocols must be among TLSv1, TLSv1.1, TLSv1.2 and TLSv1.3, not '{}'",
                            wanted));
        off &= ~found;
    }
    SSL_CTX_set_options(context, off);
    return {};
}

Result<void> choose_ciphers(SSL_CTX* context, const TlsSettings& settings) {
    if (!settings.ciphers.empty() && SSL_CTX_set_cipher_list(context, settings.ciphers.c_str()) != 1)
        return wrong("the ciphers", settings.ciphers);
    if (!settings.cipher_suites.empty() &&
        SSL_CTX_set_ciphersuites(context, settings.cipher_suites.c_str()) != 1)
        return wrong("the cipher suites", settings.cipher_suites);
    if (!settings.groups.empty() && SSL_CTX_set1_groups_list(context, settings.groups.c_str()) != 1)
        return wrong("the groups", settings.groups);
    if (settings.prefers_own_ciphers) SSL_CTX_set_options(context, SSL_OP_CIPHER_SERVER_PREFERENCE);
    if (settings.dh_parameters.empty()) {
        SSL_CTX_set_dh_auto(context, 1);
        return {};
    }
    BIO* const file = BIO_new_file(settings.dh_parameters.c_str(), "r");
    EVP_PKEY* const parameters = file != nullptr ? PEM_read_bio_Parameters(file, nullptr) : nullptr;
    BIO_free(file);
    if (parameters != nullptr && SSL_CTX_set0_tmp_dh_pkey(context, parameters) == 1) return {};
    EVP_PKEY_free(parameters);
    return wrong("the DH parameters", settings.dh_parameters);
}

Result<void> load_certificate(SSL_CTX* context, const TlsSettings& settings) {
    if (settings.certificate.empty()) return {};
    const std::string& key = settings.key.empty() ? settings.certificate : settings.key;
    std::string password = settings.key_password;
    SSL_CTX_set_default_passwd_cb(context, give_password);
    SSL_CTX_set_default_passwd_cb_userdata(context, &password);
    const auto load = [&]() -> Result<void> {
        if (SSL_CTX_use_certificate_chain_file(context, settings.certificate.c_str()) != 1)
            return wrong("the certificate", settings.certificate);
        const X509* const certificate = SSL_CTX_get0_certificate(context);
        if (SSL_CTX_use_PrivateKey_file(context, key.c_str(), SSL_FILETYPE_PEM) != 1)
            return wrong("the key", key);
        // OpenSSL keeps a certificate for each type of key, and has compared this key with that of its own
        // type.
        if (X509_check_private_key(certificate, SSL_CTX_get0_privatekey(context)) != 1)
            return wrong(fmt::format("the key {} doesn't belong to the certificate", key),
                         settings.certificate);
        return {};
    };
    const Result<void> loaded = load();
    SSL_CTX_set_default_passwd_cb_userdata(context, nullptr);
    SSL_CTX_set_default_passwd_cb(context, nullptr);
    return loaded;
}

Result<void> choose_trust(SSL_CTX* context, TlsContext::Side side, const TlsSettings& settings) {
    int mode = SSL_VERIFY_NONE;
    if (settings.peer_check != TlsPeerCheck::none) mode = SSL_VERIFY_PEER;
    if (settings.peer_check == TlsPeerCheck::always) mode |= SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
    SSL_CTX_set_verify(context, mode, nullptr);
    const std::string &file = settings.authorities_file, &directory = settings.authorities_directory;
    if (!file.empty() && SSL_CTX_load_verify_file(context, file.c_str()) != 1)
        return wrong("the CA certificates", file);
    if (!directory.empty() && SSL_CTX_load_verify_dir(context, directory.c_str()) != 1)
        return wrong("the CA directory", directory);
    if (side == TlsContext::Side::client && mode != SSL_VERIFY_NONE && file.empty() && directory.empty())
        SSL_CTX_set_default_verify_paths(context);
    return {};
}

}  // namespace

TlsPeerNames TlsPeerNames::parse(const std::string& expected, TlsPeerNames otherwise) {
    std::istringstream words(expected);
    auto names = std::views::istream<std::string>(words) | std::ranges::to<std::vector>();
    return names.empty() ? std::move(otherwise) : TlsPeerNames{.names = std::move(names)};
}

Result<std::shared_ptr<const TlsContext>> TlsContext::make(Side side, const TlsSettings& settings) {
    ERR_clear_error();
    SSL_CTX* const made = SSL_CTX_new(side == Side::server ? TLS_server_method() : TLS_client_method());
    TORC_CHECK(made != nullptr);
    std::shared_ptr<const TlsContext> context(new TlsContext(side, made, settings));
    SSL_CTX_set_options(made, SSL_OP_NO_COMPRESSION | SSL_OP_NO_RENEGOTIATION);
    if (auto chosen = choose_protocols(made, settings.protocols); !chosen) return fail(chosen.error());
    if (auto chosen = choose_ciphers(made, settings); !chosen) return fail(chosen.error());
    if (auto loaded = load_certificate(made, settings); !loaded) return fail(loaded.error());
    if (auto chosen = choose_trust(made, side, settings); !chosen) return fail(chosen.error());
    configure_resumption(made, settings);
    return context;
}

TlsContext::~TlsContext() {
    SSL_CTX_free(context_);
}

std::string take_tls_error() {
    const unsigned long code = ERR_peek_error();  // the first is the cause
    ERR_clear_error();
    if (code == 0) return "no reason is given";
    if (ERR_SYSTEM_ERROR(code)) return std::strerror(ERR_GET_REASON(code));
    const char* const reason = ERR_reason_error_string(code);
    return reason != nullptr ? reason : "error " + std::to_string(code);
}

}  // namespace torc
