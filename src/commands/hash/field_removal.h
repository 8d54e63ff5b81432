// The command by which a node removes expired fields from a hash in the background. No client can send it. It
// takes the path of any write, so the log, replicas, WATCH, client caches and keyspace events all learn of
// it.
#pragma once

#include <string_view>

#include "commands/command.h"

namespace torc {

/// `removefields key`: removes a bounded number of expired fields, the oldest first. Does nothing unless the
/// key holds a hash. On a cluster `key` is a cell's name.
extern const CommandSpec kRemoveFieldsCommand;

/// The command's reply if expired fields are left.
inline constexpr std::string_view kMoreFieldsToRemove = ":1\r\n";

}  // namespace torc
