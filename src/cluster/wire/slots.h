// Key to slot: CRC16 (XMODEM) of the key, or of what stands between the first '{' and the next '}' when that
// is not empty, modulo 16384, as Redis Cluster has it. Thread-safe.
#pragma once

#include <cstdint>
#include <string_view>

namespace torc {

uint16_t crc16(std::string_view bytes);

/// The part of the key that decides its slot: its hash tag, or else all of it.
inline std::string_view hashed_part(std::string_view key) {
    const size_t open = key.find('{');
    if (open == std::string_view::npos) return key;
    const size_t close = key.find('}', open + 1);
    return close == std::string_view::npos || close == open + 1 ? key
                                                                : key.substr(open + 1, close - open - 1);
}

/// 0 .. 16383.
uint16_t key_slot(std::string_view key);

}  // namespace torc
