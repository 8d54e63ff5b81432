#include "base/hashing/sha256.h"

#include "base/hashing/hex_digest.h"

namespace torc {

std::string sha256_hex(std::string_view bytes) {
    static EVP_MD* const algorithm = EVP_MD_fetch(nullptr, "SHA256", nullptr);
    return hex_digest(algorithm, bytes);
}

}  // namespace torc
