// Lets the router and the dispatcher try out and classify the commands that change index definitions.
//
// Thread rule: any thread. An error's message is a whole error reply.
#pragma once

#include "commands/command.h"
#include "commands/search/index_definitions.h"

namespace torc {

/// Applies a command with Spread::index_change to `all`, which may be half changed after an error.
/// ErrorKind::not_found: it names an index or alias that `all` lacks.
Result<void> apply_index_change(const IndexRequest& request, IndexDefinitions& all);

/// True for FT.DROPINDEX with DD, and for FT.DROP without KEEPDOCS. A primary sends the deletions by itself.
bool deletes_documents(const ClientState& client, const CommandSpec& spec, Args args);

/// `indexes UPDATES`, by which nodes exchange their definitions. It replies with a bulk string.
extern const CommandSpec kMergeIndexesCommand;

}  // namespace torc
