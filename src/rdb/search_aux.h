// Reads the definitions of indexes that Redis' search module keeps in an RDB file, and restates them as the
// arguments of FT.CREATE. Options that Torc lacks are restated too, so that the server refuses them by name.
//
// The layout is that of RediSearch's spec.c, rules.c and vector_index.c, from version 20 (RediSearch 2.4) to
// 27. A later version is read if it only adds numbers behind a vector field or behind an index.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "rdb/payload_codec.h"
#include "rdb/saved_index.h"

namespace torc {

struct SearchAux {
    std::vector<SavedIndex> indexes;
    std::vector<std::string> with_synonyms;  // names of indexes
};

/// `in` stands at the number of indexes. Returns nothing unless all fields up to the end mark fit the layout.
std::optional<SearchAux> read_search_aux(PayloadReader in, unsigned version);

}  // namespace torc
