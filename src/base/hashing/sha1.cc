#include "base/hashing/sha1.h"

#include "base/hashing/hex_digest.h"

namespace torc {

std::string sha1_hex(std::string_view bytes) {
    static EVP_MD* const algorithm = EVP_MD_fetch(nullptr, "SHA1", nullptr);
    return hex_digest(algorithm, bytes);
}

}  // namespace torc
