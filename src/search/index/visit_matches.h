// Visits all documents that match a query, for an aggregation.
//
// Thread rule: any one thread. An error's message is a whole error reply.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "search/index/part_scope.h"
#include "search/query/query_node.h"
#include "search/query/query_options.h"
#include "search/schema/shown_field.h"

namespace torc {

class SearchIndex;

/// The query's vector clauses in the order in which distances are given: KNN first, then each VECTOR_RANGE.
std::vector<const VectorClause*> vector_clauses_of(const ParsedQuery& query);

struct WantedField {
    FieldSource source;
    /// Asks for the document's own text, as LOAD does. Otherwise a SORTABLE field gives its sort value, which
    /// is in lower case unless the field has UNF.
    bool is_verbatim = false;
};

struct MatchRequest {
    const ParsedQuery& query;
    std::optional<TextScorer> scorer = {};  // without one, all scores are 0
    std::span<const WantedField> fields = {};
    bool wants_whole_document = false;
    /// If it is set, only the documents with these keys can match.
    std::optional<std::span<const std::string_view>> keys = {};
    /// May be empty. Without KNN it is asked before a match's document is read. If it returns true, it has
    /// counted the match, which is then not visited.
    std::function<bool(std::string_view key)> only_counts = {};
};

/// At most one of the two is set, and neither if the document lacks the field.
struct MatchedValue {
    std::optional<double> number;  // the first value of a NUMERIC field of the schema
    std::optional<ShownField> shown;
};

/// All of it lasts only for the visit.
struct MatchedDocument {
    std::string_view key;
    double score = 0;
    /// One for each of vector_clauses_of(). That of a VECTOR_RANGE is absent if the document lies outside it,
    /// and may be if the clause has no `distance_name`.
    std::span<const std::optional<double>> distances;
    std::span<MatchedValue> values;      // one for each wanted field; the visitor may move from them
    const Document* document = nullptr;  // set if the whole document was wanted
};

/// Returns false to end the visits. Its error is that of visit_matches().
using MatchVisitor = std::function<Result<bool>(const MatchedDocument&)>;

/// `visit` runs without the index's lock. Documents are read only if the index lacks a wanted value. With
/// KNN it visits this part's nearest `count` by distance and then by key, and otherwise in no special order.
Result<void> visit_matches(const SearchIndex& index, const MatchRequest& request, const PartScope& scope,
                           const MatchVisitor& visit);

}  // namespace torc
