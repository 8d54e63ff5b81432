// What redis-server (up to 8.8) has and Torc hasn't. A configuration may rename these or name them in a
// user's rules, to no effect. Any other unknown name stays an error: a misspelt `-flushal` would leave
// FLUSHALL allowed.
#pragma once

#include <string_view>

namespace torc {

/// `name` in lower case, as in ACL rules: "command", "command|subcommand" or "@category".
bool only_redis_has(std::string_view name);

/// The feature that a command of Redis belongs to, such as "time series", if Torc lacks all of it. Otherwise
/// empty. `command` is in lower case.
std::string_view absent_feature(std::string_view command);

}  // namespace torc
