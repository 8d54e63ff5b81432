// The data that a module keeps in an RDB file outside of any key, such as the definitions of search indexes.
// Torc loads none of it, and reads it only to tell the user what is missing.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "rdb/payload_codec.h"

namespace torc {

/// Reads what follows rdb_mark::kModuleAux, and describes each thing in it, as in `The search index "books"`.
/// The list is empty if the module had nothing to save. Returns nothing if the data is malformed.
std::optional<std::vector<std::string>> describe_module_aux(PayloadReader& in);

}  // namespace torc
