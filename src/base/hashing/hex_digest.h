// An OpenSSL message digest in hexadecimal, for sha1.h and sha256.h.
#pragma once

#include <openssl/evp.h>

#include <string>
#include <string_view>

#include "base/check.h"

namespace torc {

/// Returns two lower-case digits for each byte of the digest. Thread-safe. Callers fetch `algorithm` once,
/// because looking it up costs more than the digest of a short text.
inline std::string hex_digest(const EVP_MD* algorithm, std::string_view bytes) {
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

}  // namespace torc
