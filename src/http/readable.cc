#include "http/readable.h"

#include <fmt/format.h>

#include <cstddef>
#include <cstdint>

namespace torc {
namespace {

struct Character {
    uint32_t code = 0;
    size_t size = 0;  // bytes; 0: none begins here
};

Character first_of(std::string_view bytes) {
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
    constexpr uint32_t kLeast[] = {0, 0, 0x80, 0x800, 0x10000};
    const bool is_surrogate = code >= 0xd800 && code <= 0xdfff;
    if (code < kLeast[size] || code > 0x10ffff || is_surrogate) return {};
    return {code, size};
}

bool is_invisible(uint32_t code) {
    return code < 0x20 || (code >= 0x7f && code < 0xa0) || (code >= 0x200b && code <= 0x200f) ||
           (code >= 0x2028 && code <= 0x202e) || (code >= 0x2060 && code <= 0x2069) || code == 0xfeff;
}

}  // namespace

std::string readable(std::string_view bytes) {
    std::string text;
    text.reserve(bytes.size());
    while (!bytes.empty()) {
        const Character next = first_of(bytes);
        const size_t size = next.size == 0 ? 1 : next.size;
        if (next.size != 0 && !is_invisible(next.code))
            text += bytes.substr(0, size);
        else if (size == 1)
            text += fmt::format("\\x{:02x}", static_cast<uint8_t>(bytes[0]));
        else
            text += fmt::format("\\u{{{:x}}}", next.code);
        bytes.remove_prefix(size);
    }
    return text;
}

}  // namespace torc
