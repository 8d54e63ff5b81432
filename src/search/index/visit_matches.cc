#include "search/index/visit_matches.h"

#include "search/index/query_run.h"
#include "search/index/search_index.h"

namespace torc {
namespace {
namespace visit_matches_cc {

void add_ranges(const QueryNode& node, std::vector<const VectorClause*>& clauses) {
    if (node.kind == QueryNode::Kind::vector_range) clauses.push_back(&node.vector);
    for (const QueryNode& child : node.children) add_ranges(child, clauses);
}

}  // namespace visit_matches_cc
}  // namespace

std::vector<const VectorClause*> vector_clauses_of(const ParsedQuery& query) {
    std::vector<const VectorClause*> clauses;
    if (query.nearest) clauses.push_back(&*query.nearest);
    visit_matches_cc::add_ranges(query.filter, clauses);
    return clauses;
}

Result<void> visit_matches(const SearchIndex& index, const MatchRequest& request, const PartScope& scope,
                           const MatchVisitor& visit) {
    QueryRun run(index.contents(), request,
                 {.keys = request.keys, .keeps_nearest_documents = request.wants_whole_document}, scope);
    const auto pass_on = [&](SearchHit& hit) {
        if (!run.budget().spend(32)) return false;
        const Document* const document = request.wants_whole_document ? &*hit.document : nullptr;
        Result<bool> goes_on = visit({hit.key(), hit.score, hit.distances, hit.values, document});
        if (!goes_on) run.budget().stop(std::move(goes_on.error()));
        return goes_on && *goes_on;
    };
    if (request.query.nearest) {
        for (SearchHit& hit : run.nearest(request.query.nearest->count).hits)
            if (!pass_on(hit)) break;
    } else {
        run.visit_all(request.wants_whole_document, pass_on);
    }
    return run.budget().status();
}

}  // namespace torc
