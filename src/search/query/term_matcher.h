// Tells which of an index's words or tags a pattern stands for. Stems are the index's business.
//
// Thread rule: any thread.
#pragma once

#include <string>
#include <string_view>

#include "search/query/query_node.h"

namespace torc {

bool term_matches(const TermPattern& pattern, std::string_view term);
/// The bytes with which every matching term begins; often none.
std::string fixed_prefix_of(const TermPattern& pattern);

}  // namespace torc
