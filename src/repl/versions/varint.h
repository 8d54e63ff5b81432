// The varints that only cells need, on top of base/bytes/varint.h: 128 bits wide, and signed.
#pragma once

#include <cstdint>
#include <iterator>
#include <string>

#include "base/bytes/byte_reader.h"
#include "base/bytes/varint.h"

namespace torc {

using Wide = unsigned __int128;

inline void append_wide_varint(std::string& to, Wide value) {
    write_any_varint(std::back_inserter(to), value);
}

/// Small either side of zero.
inline Wide zigzag(__int128 value) {
    return (static_cast<Wide>(value) << 1) ^ static_cast<Wide>(value >> 127);
}
inline __int128 unzigzag(Wide value) {
    return static_cast<__int128>((value >> 1) ^ (0 - (value & 1)));
}

}  // namespace torc
