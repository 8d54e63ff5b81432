// Turns arbitrary bytes into printable text.
#pragma once

#include <string>
#include <string_view>

namespace torc {

/// Returns valid UTF-8. Invalid bytes become \xNN. Control characters become \xNN or \u{NNNN}, and so do
/// bidirectional marks, which could make one name look like another.
std::string readable(std::string_view bytes);

/// As readable(), with a backslash before each quote and backslash, as JSON and Prometheus need them.
std::string readable_for_quotes(std::string_view bytes);

}  // namespace torc
