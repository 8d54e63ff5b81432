#include "tls/certificate_dates.h"

#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509.h>

#include <ctime>
#include <span>

namespace torc {
namespace {

/// A malformed time counts as long past.
int64_t unix_time_of(const ASN1_TIME* time) {
    std::tm parts{};
    return ASN1_TIME_to_tm(time, &parts) == 1 ? ::timegm(&parts) : 0;
}

}  // namespace

CertificateFacts facts_of(const X509& certificate) {
    const ASN1_INTEGER* const serial = X509_get0_serialNumber(&certificate);
    const std::span bytes(ASN1_STRING_get0_data(serial), static_cast<size_t>(ASN1_STRING_length(serial)));
    return {.role = {},
            .serial = fmt::format("{:02X}", fmt::join(bytes, "")),
            .starts_s = unix_time_of(X509_get0_notBefore(&certificate)),
            .expires_s = unix_time_of(X509_get0_notAfter(&certificate))};
}

std::vector<CertificateFacts> certificates_in(const std::string& file) {
    std::vector<CertificateFacts> found;
    BIO* const input = BIO_new_file(file.c_str(), "r");
    char no_password[] = "";  // without one, OpenSSL might prompt on the terminal
    while (X509* const certificate =
               input != nullptr ? PEM_read_bio_X509_AUX(input, nullptr, nullptr, no_password) : nullptr) {
        found.push_back(facts_of(*certificate));
        X509_free(certificate);
    }
    BIO_free(input);
    ERR_clear_error();  // the end of the file counts as an error
    return found;
}

}  // namespace torc
