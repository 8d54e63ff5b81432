// HTTP Basic authentication (RFC 7617): a name and a password in one header.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace torc {

struct BasicCredentials {
    std::string user;
    std::string password;
};

/// Parses a header value such as "Basic dXNlcjpwYXNz". Returns nothing for another scheme or a malformed one.
std::optional<BasicCredentials> parse_basic_auth(std::string_view header);

}  // namespace torc
