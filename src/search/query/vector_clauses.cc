#include "search/query/vector_clauses.h"

#include <set>

#include "base/text/ascii.h"
#include "search/schema/option_words.h"
#include "search/schema/schema_limits.h"
#include "search/vector/vector_blob.h"

namespace torc {

namespace {
namespace vector_clauses_cc {

/// Returns the field, or null after an error.
const FieldSpec* take_blob(QueryReader& reader, const QueryToken& field_name, VectorClause& clause) {
    const FieldSpec* const field = reader.searchable_field(field_name, FieldType::vector);
    const std::string_view blob = reader.value_of(reader.expect(QueryToken::Kind::parameter));
    if (field == nullptr) return nullptr;
    if (blob.size() != blob_bytes(field->vector))
        reader.refuse("Error parsing vector similarity query: query vector blob size (" +
                      std::to_string(blob.size()) + ") does not match index's expected size (" +
                      std::to_string(blob_bytes(field->vector)) + ").");
    clause.field = reader.definition().number_of(*field);
    clause.blob = blob;
    return field;
}

void take_distance_name(QueryReader& reader, VectorClause& clause) {
    clause.distance_name = reader.take_string();
    if (clause.distance_name.empty() || clause.distance_name.size() > kMaxSchemaNameBytes)
        reader.refuse("ERR a distance's name must have 1 to " + std::to_string(kMaxSchemaNameBytes) +
                      " bytes");
}

void check_distance_name(QueryReader& reader, std::string_view name, std::set<std::string_view>& names) {
    if (name.empty()) return;
    if (reader.definition().field(name) != nullptr)
        reader.refuse("ERR Property `" + word_for_error(name) + "` already exists in schema");
    if (!names.insert(name).second)
        reader.refuse("ERR Property `" + word_for_error(name) + "` specified more than once");
}

void check_names_below(QueryReader& reader, const QueryNode& node, std::set<std::string_view>& names) {
    check_distance_name(reader, node.vector.distance_name, names);
    for (const QueryNode& child : node.children) check_names_below(reader, child, names);
}

}  // namespace vector_clauses_cc
}  // namespace

VectorClause take_nearest_clause(QueryReader& reader) {
    using namespace vector_clauses_cc;
    if (reader.is_dialect_1()) reader.refuse_at(reader.peek(), "Syntax error: KNN needs DIALECT 2");
    if (!reader.accept_word("KNN")) reader.refuse_at(reader.peek());
    VectorClause clause;
    clause.count = static_cast<uint64_t>(reader.take_integer("KNN", 0, INT64_MAX));
    if (const FieldSpec* field = take_blob(reader, reader.expect(QueryToken::Kind::field), clause))
        clause.distance_name = "__" + field->name + "_score";

    while (reader.peek().kind == QueryToken::Kind::word) {
        const QueryToken name = reader.take();
        if (word_is(name.text, "AS"))
            take_distance_name(reader, clause);
        else if (!take_vector_setting(reader, name.text, clause, false))
            reader.refuse("ERR the KNN option `" + word_for_error(name.text) + "` is not supported");
    }
    reader.expect(']');
    return clause;
}

QueryNode take_vector_range_clause(QueryReader& reader, const QueryToken& field_name) {
    if (reader.is_dialect_1()) reader.refuse_at(field_name, "Syntax error: VECTOR_RANGE needs DIALECT 2");
    QueryNode node = reader.make_node(QueryNode::Kind::vector_range);
    node.vector.radius = reader.take_number();
    if (node.vector.radius < 0) reader.refuse("Error parsing vector similarity query: negative radius");
    vector_clauses_cc::take_blob(reader, field_name, node.vector);
    reader.expect(']');
    return node;
}

bool take_vector_setting(QueryReader& reader, std::string_view name, VectorClause& clause, bool is_range) {
    if (word_is(name, "YIELD_DISTANCE_AS")) {
        vector_clauses_cc::take_distance_name(reader, clause);
    } else if (is_range) {
        if (!word_is(name, "EPSILON")) return false;
        clause.epsilon = reader.take_number("EPSILON", 0, kMaxVectorEpsilon);
    } else if (word_is(name, "EF_RUNTIME")) {
        clause.ef_runtime = static_cast<uint32_t>(reader.take_integer("EF_RUNTIME", 1, kMaxVectorEfRuntime));
    } else if (word_is(name, "BATCH_SIZE")) {
        // This and the policy are hints on how to apply the filter, which the index decides by itself.
        reader.take_integer("BATCH_SIZE", 1, INT64_MAX);
    } else if (word_is(name, "HYBRID_POLICY")) {
        const std::string policy = reader.take_string();
        if (!word_is(policy, "BATCHES") && !word_is(policy, "ADHOC_BF"))
            reader.refuse("ERR Invalid value for HYBRID_POLICY: expected BATCHES or ADHOC_BF");
    } else {
        return false;
    }
    return true;
}

void check_distance_names(QueryReader& reader, const ParsedQuery& query) {
    std::set<std::string_view> names;
    if (query.nearest) vector_clauses_cc::check_distance_name(reader, query.nearest->distance_name, names);
    vector_clauses_cc::check_names_below(reader, query.filter, names);
}

}  // namespace torc
