// Finds where the children of a query's node stand in a document, from its forward list. Phrases, slop and
// the proximity in scores need that. A child that has no word in the document is passed over.
//
// Thread rule: any one thread, under the index's lock.
#pragma once

#include <bitset>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "search/index/node_matches.h"
#include "search/index/query_budget.h"

namespace torc {

class WordPositions {
  public:
    /// Optional words never keep a document from matching, so only scores count them.
    WordPositions(const NodeMatches& parent, bool counts_optional, QueryBudget& budget);

    void read(std::string_view forward_list);
    /// True if the children occur with at most `slop` other words between the first and the last.
    bool lie_within(uint64_t slop, bool is_in_order);
    /// The root of the sum of the squares of the least distances between neighboring children; at least 1.
    double spread() const;

  private:
    using Positions = std::vector<uint64_t>;

    void add_words(const NodeMatches& matches, uint32_t child, bool counts_optional);
    bool lie_in_order(uint64_t max_span);
    bool lie_in_any_order(uint64_t max_span);

    QueryBudget& budget_;
    std::vector<std::pair<uint64_t, uint32_t>> words_;  // term and field, and the child; sorted
    std::bitset<256> low_bytes_;                        // of their term numbers
    std::vector<Positions> positions_;                  // by child
    std::vector<const Positions*> present_;
    std::vector<size_t> cursors_;
};

}  // namespace torc
