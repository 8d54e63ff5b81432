// redis-server logs some commands, and sends them to its replicas, in forms that Torc takes from no client.
#pragma once

#include <string_view>
#include <vector>

namespace torc {

/// Rewrites such a command to one that does the same; any other stays as it is.
void to_client_form(std::vector<std::string_view>& words);

}  // namespace torc
