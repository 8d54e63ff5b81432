#include "http/request_parts.h"

#include <arpa/inet.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>

#include <algorithm>
#include <charconv>

#include "base/text/ascii.h"
#include "base/text/split.h"

namespace torc {
namespace {

std::string decoded(std::string_view text) {
    std::string plain;
    for (size_t i = 0; i < text.size(); ++i) {
        unsigned byte = 0;
        if (text[i] == '+') {
            plain += ' ';
        } else if (text[i] == '%' && i + 2 < text.size() &&
                   std::from_chars(text.data() + i + 1, text.data() + i + 3, byte, 16).ptr ==
                       text.data() + i + 3) {
            plain += static_cast<char>(byte);
            i += 2;
        } else {
            plain += text[i];
        }
    }
    return plain;
}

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

std::string_view without_port(std::string_view host) {
    if (host.starts_with('[')) return host.substr(1, std::min(host.find(']'), host.size()) - 1);
    return host.substr(0, host.find(':'));
}

}  // namespace

Form parse_form(std::string_view text) {
    Form form;
    for (const std::string_view field : split_at(text, "&")) {
        const size_t equals = std::min(field.find('='), field.size());
        if (field.empty()) continue;
        form[decoded(field.substr(0, equals))] = decoded(field.substr(std::min(equals + 1, field.size())));
    }
    return form;
}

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

bool is_named_by_address(std::string_view host) {
    const std::string name(without_port(host));
    in6_addr address;
    return name == "localhost" || inet_pton(AF_INET, name.c_str(), &address) == 1 ||
           inet_pton(AF_INET6, name.c_str(), &address) == 1;
}

bool is_from_own_page(const HttpRequest& request, std::string_view token) {
    const std::string_view origin = request.origin;
    const size_t name = origin.find("://");
    if (name == std::string_view::npos || request.host.empty() || origin.substr(name + 3) != request.host)
        return false;
    return request.token.size() == token.size() &&
           CRYPTO_memcmp(request.token.data(), token.data(), token.size()) == 0;
}

}  // namespace torc
