// Scores documents by the words of a query, with the formulas that Redis documents.
//
// It works a word at a time and reads the frequencies from the postings. The statistics are those of the
// whole index, whichever shards a query covers. Only words count: if a query has none, each document gets its
// own score, which is 1 unless the index has SCORE or SCORE_FIELD.
//
// Thread rule: any one thread, under the index's lock. Errors go to the budget.
#pragma once

#include <span>
#include <vector>

#include "search/index/index_contents.h"
#include "search/index/node_matches.h"
#include "search/index/query_budget.h"
#include "search/query/query_options.h"

namespace torc {

/// Tells whether the tree has a word that isn't negated.
bool has_scored_words(const QueryNode& node);

/// `documents` must ascend, and match `root`. No score is NaN.
std::vector<double> text_scores(const IndexContents& contents, TextScorer scorer, const NodeMatches& root,
                                std::span<const DocumentNumber> documents, QueryBudget& budget);

}  // namespace torc
