// Runs FT.DROPINDEX with DD: it finds the index's documents by queries, deletes them by ordinary writes, and
// drops the index last. So the command can be repeated after an error.
//
// Thread rule: one thread that may block.
#pragma once

#include <string>
#include <string_view>

#include "client/command_pipe.h"

namespace torc {

/// `own` is a connection to this node, and `command` the name with which the index is dropped. Returns the
/// encoded reply. Documents that are written meanwhile may stay.
Result<std::string> drop_index_with_documents(CommandPipe& own, std::string_view command,
                                              std::string_view index);

}  // namespace torc
