// Reports the figures of search to INFO, MEMORY STATS and the metrics.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/text/readable.h"
#include "commands/node_view.h"
#include "commands/search/search_access.h"

namespace torc {

/// A node without search has no indexes.
inline SearchFacts search_facts_of(NodeView& node) {
    const SearchAccess* const search = node.search();
    return search == nullptr ? SearchFacts{} : search->facts();
}

inline uint64_t sum_over_indexes(const SearchFacts& facts, uint64_t SearchFacts::Index::* figure) {
    uint64_t sum = 0;
    for (const SearchFacts::Index& index : facts.indexes) sum += index.*figure;
    return sum;
}

/// The memory of all indexes and cursors.
inline uint64_t search_bytes_of(NodeView& node) {
    const SearchFacts facts = search_facts_of(node);
    return sum_over_indexes(facts, &SearchFacts::Index::bytes) + facts.cursor_bytes;
}

/// As readable(), but it doubles backslashes, so that no two indexes get the same text.
inline std::string shown_index_name(std::string_view name) {
    std::string doubled;
    for (const char c : name) doubled.append(c == '\\' ? 2 : 1, c);
    return readable(doubled);
}

}  // namespace torc
