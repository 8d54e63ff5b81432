#include "cluster/wire/slots.h"

#include <array>
#include <bit>

#include "base/bytes/coding.h"
#include "base/types.h"

namespace torc {
namespace {

/// tables[0] advances the CRC by one byte; tables[n] by one byte that n others follow ("slicing by eight",
/// Kounavis and Berry 2005): eight independent look-ups instead of a chain of eight.
constexpr size_t kSlices = 8;
constexpr std::array<std::array<uint16_t, 256>, kSlices> make_tables() {
    std::array<std::array<uint16_t, 256>, kSlices> tables{};
    for (unsigned byte = 0; byte < 256; ++byte) {
        uint16_t crc = static_cast<uint16_t>(byte << 8);
        for (int bit = 0; bit < 8; ++bit)
            crc = static_cast<uint16_t>((crc & 0x8000) != 0 ? (crc << 1) ^ 0x1021 : crc << 1);
        tables[0][byte] = crc;
    }
    for (size_t slice = 1; slice < kSlices; ++slice)
        for (unsigned byte = 0; byte < 256; ++byte) {
            const uint16_t crc = tables[slice - 1][byte];
            tables[slice][byte] = static_cast<uint16_t>((crc << 8) ^ tables[0][crc >> 8]);
        }
    return tables;
}

constexpr auto kTables = make_tables();

/// Advances the CRC by eight bytes, of which the first is the lowest in `bytes`.
[[gnu::always_inline]] inline uint16_t crc_of_eight(uint16_t crc, uint64_t bytes) {
    bytes ^= std::byteswap(crc);
    uint16_t next = 0;
#pragma GCC unroll 8
    for (size_t i = 0; i < kSlices; ++i) next ^= kTables[kSlices - 1 - i][(bytes >> (8 * i)) & 0xff];
    return next;
}

}  // namespace

uint16_t crc16(std::string_view bytes) {
    uint16_t crc = 0;
    if (bytes.size() < kSlices) {
        for (const char byte : bytes)
            crc = static_cast<uint16_t>((crc << 8) ^ kTables[0][(crc >> 8) ^ static_cast<uint8_t>(byte)]);
        return crc;
    }
    // Leading zeros don't change this CRC, so the odd bytes are taken first, padded in front.
    size_t at = bytes.size() % kSlices;
    if (at != 0) crc = crc_of_eight(0, load_le<uint64_t>(bytes.data()) << (8 * (kSlices - at)));
    for (; at < bytes.size(); at += kSlices) crc = crc_of_eight(crc, load_le<uint64_t>(bytes.data() + at));
    return crc;
}

uint16_t key_slot(std::string_view key) {
    return crc16(hashed_part(key)) % kSlots;
}

}  // namespace torc
