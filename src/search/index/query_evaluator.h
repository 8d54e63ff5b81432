// Finds the documents that match a query's tree, by set operations on an index.
//
// Thread rule: any one thread, under the index's lock. Errors go to the budget.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string_view>

#include "search/index/index_contents.h"
#include "search/index/node_matches.h"
#include "search/index/query_budget.h"

namespace torc {

/// The words and tags that all patterns of one query may stand for. Beyond it the query fails.
inline constexpr uint64_t kMaxExpandedTerms = 1'000'000;

class QueryEvaluator {
  public:
    /// Gives the documents of a VECTOR_RANGE, which the index alone can't tell.
    using RangeSource = std::function<DocumentSet(const VectorClause&)>;

    /// `language` is that of the query's stems.
    QueryEvaluator(const IndexContents& contents, std::string_view language, RangeSource ranges,
                   QueryBudget& budget)
        : contents_(contents), language_(language), ranges_(std::move(ranges)), budget_(budget) {}

    /// The result is right for the documents in `within`. Of the others it may hold any.
    NodeMatches evaluate(const QueryNode& node, const DocumentSet& within);

  private:
    const DocumentSet& all() const { return contents_.documents().all(); }
    MatchSet find_documents(NodeMatches& matches, const DocumentSet& within);
    MatchSet all_of(NodeMatches& matches, const DocumentSet& within);
    MatchSet any_of(NodeMatches& matches, const DocumentSet& within);
    MatchSet word(NodeMatches& matches);
    MatchSet tags(const QueryNode& node);
    DocumentSet circle(const QueryNode& node, const DocumentSet& within);
    DocumentSet near_each_other(const NodeMatches& matches, const DocumentSet& candidates);
    void add_variant(NodeMatches& matches, const IndexTerm* term, uint32_t group, bool needs_stems);
    void expand(FieldNumber field, const TermPattern& pattern,
                const std::function<void(const IndexTerm&)>& visit);
    /// Keeps a child if scores or positions may need it.
    void adopt(NodeMatches& parent, NodeMatches child);

    const IndexContents& contents_;
    std::string_view language_;
    RangeSource ranges_;
    QueryBudget& budget_;
    uint64_t expanded_terms_ = 0;
};

/// `end` is that of the document numbers.
MatchSet documents_of(std::span<const WordVariant> variants, DocumentNumber end, QueryBudget& budget);

}  // namespace torc
