// Answers one VectorQuery, by a scan or through the graph, whichever is cheaper.
//
// Thread rule: one thread. Nothing in the source may change during the call.
#pragma once

#include "search/vector/graph_walk.h"
#include "search/vector/number_multimap.h"
#include "search/vector/vector_query.h"

namespace torc {

struct CandidateSource {
    const VectorSpec& spec;
    const VectorNodes& nodes;
    const NumberMultimap& nodes_of_document;
    const NumberMultimap& documents_of_node;
    GraphWalk* walk = nullptr;  // null if there is no graph to use
};

Result<VectorCandidates> find_candidates(const CandidateSource& source, const VectorQuery& query,
                                         const QueryCode& code);

}  // namespace torc
