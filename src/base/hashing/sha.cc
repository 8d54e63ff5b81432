#include "base/hashing/sha.h"

#include <openssl/evp.h>

#include "base/check.h"

namespace torc {
namespace {

/// Callers fetch `algorithm` once, because looking it up costs more than the digest of a short text.
std::string hex_digest(const EVP_MD* algorithm, std::string_view bytes) {
    unsigned char digest[EVP_MAX_MD_SIZE];
    unsigned size = 0;
    TORC_CHECK(EVP_Digest(bytes.data(), bytes.size(), digest, &size, algorithm, nullptr) == 1);
    constexpr char kDigits[] = "0123456789abcdef";
    std::string hex;
    for (unsigned i = 0; i < size; ++i) {
        hex.push_back(kDigits[digest[i] >> 4]);
        hex.push_back(kDigits[digest[i] & 15]);
    }
    return hex;
}

}  // namespace

std::string sha1_hex(std::string_view bytes) {
    static EVP_MD* const algorithm = EVP_MD_fetch(nullptr, "SHA1", nullptr);
    return hex_digest(algorithm, bytes);
}

std::string sha256_hex(std::string_view bytes) {
    static EVP_MD* const algorithm = EVP_MD_fetch(nullptr, "SHA256", nullptr);
    return hex_digest(algorithm, bytes);
}

}  // namespace torc
