// TORC.ON node-id command ... runs a command on the named node, so that one connection can manage all nodes.
#pragma once

#include <expected>
#include <string>

#include "cluster/wire/node_id.h"
#include "commands/args.h"
#include "commands/command.h"

namespace torc {

struct OnPrefix {
    NodeId node = 0;
    const CommandSpec* command = nullptr;  // the row of the inner command or subcommand
    Args words;
};

/// `args` begins with TORC.ON. Fails with an error reply if the inner command lacks kRunsOnNamedNode. It
/// doesn't check that the node exists.
std::expected<OnPrefix, std::string> parse_on(Args args);

}  // namespace torc
