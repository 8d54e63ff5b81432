// The data that a module keeps in an RDB file outside of any key, such as the definitions of search indexes.
// Torc loads those, and reads the rest only to tell the user what is missing.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "rdb/payload_codec.h"
#include "rdb/saved_index.h"

namespace torc {

struct ModuleAux {
    std::vector<SavedIndex> indexes = {};
    std::vector<std::string> skipped = {};  // each other thing in it, as in `The search index "books"`
};

/// Reads what follows rdb_mark::kModuleAux. Returns nothing if the data is malformed.
std::optional<ModuleAux> read_module_aux(PayloadReader& in);

}  // namespace torc
