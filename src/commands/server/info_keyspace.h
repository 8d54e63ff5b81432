// Lets the router add up the INFO keyspace sections of several nodes.
#pragma once

#include <string_view>

#include "commands/args.h"

namespace torc {

/// As the last argument of INFO, this limits the keyspace section to the shards that a walk would cover.
inline constexpr std::string_view kInfoOfShare = "torc.share";

/// True if INFO with these section names has a keyspace section.
bool info_shows_keyspace(Args names);

}  // namespace torc
