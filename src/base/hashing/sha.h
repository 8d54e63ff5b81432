// SHA digests (FIPS 180-4) in lower-case hexadecimal. Thread-safe.
#pragma once

#include <string>
#include <string_view>

namespace torc {

/// Returns the 40 digits by which clients name a script. SHA-1 isn't safe against forgers.
std::string sha1_hex(std::string_view bytes);
/// Returns the 64 digits in which Redis shows the hash of a password.
std::string sha256_hex(std::string_view bytes);

}  // namespace torc
