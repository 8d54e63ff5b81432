#include "base/text/readable.h"

#include <fmt/format.h>

#include <cstddef>
#include <cstdint>

#include "base/text/utf8.h"

namespace torc {
namespace {

bool is_invisible(uint32_t code) {
    return code < 0x20 || (code >= 0x7f && code < 0xa0) || (code >= 0x200b && code <= 0x200f) ||
           (code >= 0x2028 && code <= 0x202e) || (code >= 0x2060 && code <= 0x2069) || code == 0xfeff;
}

}  // namespace

std::string readable(std::string_view bytes) {
    std::string text;
    text.reserve(bytes.size());
    while (!bytes.empty()) {
        const Utf8Character next = first_utf8_character(bytes);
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

/// Line feeds need no escape here, because readable() has replaced them.
std::string readable_for_quotes(std::string_view bytes) {
    std::string text;
    for (const char c : readable(bytes)) {
        if (c == '\\' || c == '"') text += '\\';
        text += c;
    }
    return text;
}

}  // namespace torc
