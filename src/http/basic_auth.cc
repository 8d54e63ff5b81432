#include "http/basic_auth.h"

#include <openssl/evp.h>

#include "base/text/ascii.h"

namespace torc {
namespace {

/// The padding may be missing.
std::optional<std::string> from_base64(std::string_view text) {
    while (text.ends_with('=')) text.remove_suffix(1);
    // OpenSSL would skip white space and '-' at the ends, and take '=' for a digit.
    if (text.size() % 4 == 1 || text.find_first_of("=- \t\r\n") != std::string_view::npos)
        return std::nullopt;
    std::string padded(text);
    padded.resize((text.size() + 3) / 4 * 4, '=');
    std::string bytes(padded.size(), '\0');
    if (EVP_DecodeBlock(reinterpret_cast<unsigned char*>(bytes.data()),
                        reinterpret_cast<const unsigned char*>(padded.data()),
                        static_cast<int>(padded.size())) < 0)
        return std::nullopt;
    bytes.resize(text.size() * 3 / 4);
    return bytes;
}

}  // namespace

std::optional<BasicCredentials> parse_basic_auth(std::string_view header) {
    constexpr std::string_view kScheme = "basic ";
    if (!word_is(header.substr(0, kScheme.size()), kScheme)) return std::nullopt;
    header.remove_prefix(header.find(' '));
    while (header.starts_with(' ')) header.remove_prefix(1);
    const auto pair = from_base64(header);
    if (!pair) return std::nullopt;
    const size_t colon = pair->find(':');
    if (colon == std::string::npos) return std::nullopt;
    return BasicCredentials{pair->substr(0, colon), pair->substr(colon + 1)};
}

}  // namespace torc
