// Query strings of search, in both dialects. An error fits on a line, and a tree is one that an index can
// run.
#include <algorithm>
#include <cstdint>
#include <string>

#include "base/check.h"
#include "search/query/query_parser.h"
#include "search/query/term_matcher.h"
#include "tests/search/schema/schema_text.h"

namespace torc {
namespace {

void check_tree(const IndexDefinition& definition, const QueryNode& node, size_t depth) {
    using enum QueryNode::Kind;
    TORC_CHECK(depth <= 3 * kMaxQueryDepth);
    const auto is_on = [&](FieldType type) {
        return !node.fields.empty() && std::ranges::all_of(node.fields, [&](FieldNumber field) {
            return definition.fields.at(field).type == type;
        });
    };
    if (node.kind == all_of || node.kind == any_of) TORC_CHECK(!node.children.empty());
    if (node.kind == negation || node.kind == optional) TORC_CHECK(node.children.size() == 1);
    if (node.kind == word) TORC_CHECK(is_on(FieldType::text) && node.terms.size() == 1);
    if (node.kind == tags) TORC_CHECK(is_on(FieldType::tag) && !node.terms.empty());
    if (node.kind == number) TORC_CHECK(is_on(FieldType::numeric) && node.range.low <= node.range.high);
    if (node.kind == geo) TORC_CHECK(is_on(FieldType::geo) && node.circle.radius_meters > 0);
    if (node.kind == vector_range) TORC_CHECK(node.vector.blob.size() == sizeof(float));
    for (const TermPattern& term : node.terms)
        for (const std::string_view candidate : {std::string_view("héllo"), std::string_view(term.text)})
            if (term_matches(term, candidate)) TORC_CHECK(candidate.starts_with(fixed_prefix_of(term)));
    for (const QueryNode& child : node.children) check_tree(definition, child, depth + 1);
}

}  // namespace
}  // namespace torc

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
    using namespace torc;
    static const IndexDefinition definition = schema_text::definition_of(
        "i SCHEMA a TEXT b TEXT INDEXEMPTY t TAG INDEXMISSING n NUMERIC g GEO "
        "v VECTOR HNSW 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2");
    QueryOptions options;
    options.parameters = {{"v", "1234"}, {"k", "3"}, {"w", "H\\é*\xff"}, {"e", ""}};
    for (options.dialect = 1; options.dialect <= 2; ++options.dialect) {
        const Result<ParsedQuery> query =
            parse_query_string(definition, {reinterpret_cast<const char*>(data), size}, options);
        if (!query) {
            TORC_CHECK(query.error().message.find_first_of("\r\n") == std::string::npos);
            continue;
        }
        check_tree(definition, query->filter, 1);
        if (query->nearest) TORC_CHECK(query->nearest->blob.size() == sizeof(float));
    }
    return 0;
}
