// Turns the tree of nodes in which RedisJSON 1 saves a document into JSON text. A node is a run of module
// fields (module_data.h): the number of its kind, and then
//
//   1    null      nothing              16    boolean   the string "1" or "0"
//   2    string    its bytes            32    object    a count, and so many members
//   4    number    a double             64    array     a count, and so many nodes
//   8    integer   a signed number      128   member    its name, and a node
#pragma once

#include <optional>
#include <string>

#include "rdb/payload_codec.h"

namespace torc {

/// Returns nothing if the fields are malformed. The text's UTF-8 is not checked.
std::optional<std::string> json_of_nodes(PayloadReader& in);

}  // namespace torc
