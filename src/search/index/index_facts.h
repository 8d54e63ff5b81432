// What FT.INFO and FT.TAGVALS tell about a node's part of an index.
//
// Thread rule: any thread. An error's message is a whole error reply.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"
#include "search/index/part_scope.h"
#include "search/index/search_index.h"

namespace torc {

struct IndexFacts {
    // Of the shards that were asked for.
    uint64_t documents = 0, malformed_documents = 0;
    // Of all that the node has.
    uint64_t words = 0, postings = 0;
    uint64_t term_bytes = 0, vector_bytes = 0, table_bytes = 0, all_bytes = 0;
    std::string last_fault_key, last_fault;  // empty unless a document is malformed
};
IndexFacts index_facts(const SearchIndex& index, const ShardSet& shards);

/// The tags that the scope's documents have in a TAG field, in the order of their bytes.
Result<std::vector<std::string>> indexed_tags(const SearchIndex& index, FieldNumber field,
                                              const PartScope& scope);

}  // namespace torc
