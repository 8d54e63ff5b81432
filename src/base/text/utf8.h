// Encodes and decodes one character of UTF-8 (RFC 3629).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace torc {

/// `out` needs push_back(char). A surrogate is encoded like any other code point.
void append_utf8(auto& out, uint32_t code_point) {
    constexpr uint32_t kLeadBits[] = {0x00, 0xc0, 0xe0, 0xf0};
    unsigned following = code_point < 0x80 ? 0 : code_point < 0x800 ? 1 : code_point < 0x10000 ? 2 : 3;
    out.push_back(static_cast<char>(kLeadBits[following] | code_point >> (6 * following)));
    while (following-- > 0) out.push_back(static_cast<char>(0x80 | (code_point >> (6 * following) & 0x3f)));
}

struct Utf8Character {
    uint32_t code = 0;
    size_t size = 0;  // in bytes; 0 if the sequence is malformed
};

/// `bytes` must not be empty.
inline Utf8Character first_utf8_character(std::string_view bytes) {
    const auto byte = [&](size_t i) { return static_cast<uint8_t>(bytes[i]); };
    const uint8_t lead = byte(0);
    if (lead < 0x80) return {lead, 1};
    const size_t size = lead >= 0xf0 ? 4 : lead >= 0xe0 ? 3 : 2;
    if (lead < 0xc2 || lead > 0xf4 || bytes.size() < size) return {};
    uint32_t code = lead & (0x7fu >> size);
    for (size_t i = 1; i < size; ++i) {
        if ((byte(i) & 0xc0) != 0x80) return {};
        code = code << 6 | (byte(i) & 0x3fu);
    }
    constexpr uint32_t kMinCode[] = {0, 0, 0x80, 0x800, 0x10000};
    const bool is_surrogate = code >= 0xd800 && code <= 0xdfff;
    if (code < kMinCode[size] || code > 0x10ffff || is_surrogate) return {};
    return {code, size};
}

}  // namespace torc
