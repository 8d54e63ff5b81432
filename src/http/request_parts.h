// Reads the parts of an HTTP request: its form, its credentials and its origin. Pure functions.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "http/message.h"

namespace torc {

using Form = std::map<std::string, std::string, std::less<>>;

/// Parses a query string or a form body (application/x-www-form-urlencoded).
/// The last value of a repeated name counts. A '%' without two hex digits stands for itself.
Form parse_form(std::string_view text);

/// HTTP Basic authentication (RFC 7617): a name and a password in one header.
struct BasicCredentials {
    std::string user;
    std::string password;
};

/// Parses a header value such as "Basic dXNlcjpwYXNz". Returns nothing for another scheme or a malformed one.
std::optional<BasicCredentials> parse_basic_auth(std::string_view header);

// These two protect the admin page from other sites that are open in a browser on this network.

/// True if the Host header is an IP address or localhost, which DNS rebinding can't fake.
bool is_named_by_address(std::string_view host);

/// True if a page of this server sent the request. Browsers name the origin in every POST.
bool is_from_own_page(const HttpRequest& request, std::string_view token);

}  // namespace torc
