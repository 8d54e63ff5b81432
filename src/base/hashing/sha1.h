// SHA-1 (FIPS 180-4), by which clients name scripts. For names only: it isn't safe against forgers.
#pragma once

#include <string>
#include <string_view>

namespace torc {

/// 40 lower-case digits.
std::string sha1_hex(std::string_view bytes);

}  // namespace torc
