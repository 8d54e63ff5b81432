#include "base/config/plain_text.h"

#include <cstdint>

#include "base/text/utf8.h"

namespace torc {
namespace {

std::string from_utf16(std::string_view bytes, bool big_endian) {
    const auto unit = [&](size_t at) {
        const auto one = static_cast<unsigned char>(bytes[at]),
                   other = static_cast<unsigned char>(bytes[at + 1]);
        return static_cast<uint32_t>(big_endian ? one << 8 | other : other << 8 | one);
    };
    std::string text;
    for (size_t at = 0; at + 1 < bytes.size(); at += 2) {
        const uint32_t first = unit(at);
        const bool is_pair = first >= 0xd800 && first < 0xdc00 && at + 3 < bytes.size();
        if (!is_pair) {
            append_utf8(text, first);
            continue;
        }
        at += 2;
        append_utf8(text, 0x10000 + ((first - 0xd800) << 10) + (unit(at) & 0x3ff));
    }
    return text;
}

/// Windows ends lines by "\r\n", old Macs by '\r'.
std::string with_plain_line_ends(std::string_view text) {
    std::string plain;
    plain.reserve(text.size());
    for (size_t at = 0; at < text.size(); ++at) {
        if (text[at] != '\r')
            plain.push_back(text[at]);
        else if (at + 1 == text.size() || text[at + 1] != '\n')
            plain.push_back('\n');
    }
    return plain;
}

}  // namespace

Result<std::string> plain_text(std::string_view bytes) {
    std::string decoded;
    if (bytes.starts_with("\xff\xfe") || bytes.starts_with("\xfe\xff")) {
        decoded = from_utf16(bytes.substr(2), bytes[0] == '\xfe');
        bytes = decoded;
    } else if (bytes.starts_with("\xef\xbb\xbf")) {
        bytes.remove_prefix(3);
    }
    if (bytes.find('\0') != std::string_view::npos)
        return fail(ErrorKind::invalid,
                    "the file contains zero bytes, so it is not plain text; save it as UTF-8");
    return with_plain_line_ends(bytes);
}

}  // namespace torc
