// Parses a query string or a form body (application/x-www-form-urlencoded).
#pragma once

#include <map>
#include <string>
#include <string_view>

namespace torc {

using Form = std::map<std::string, std::string, std::less<>>;

/// The last value of a repeated name counts. A '%' without two hex digits stands for itself.
Form parse_form(std::string_view text);

}  // namespace torc
