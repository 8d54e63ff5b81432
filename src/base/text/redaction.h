// Hides user data in a message. Messages put what users have named or stored in quotes: Torc's own in double
// quotes with escapes, as {:?} formats it, and the error replies of Redis in single quotes without escapes.
#pragma once

#include <string>
#include <string_view>

namespace torc {

/// Replaces each quotation with *redacted*. Where its end is uncertain, it hides too much.
std::string without_quotations(std::string_view message);

}  // namespace torc
