// Reads the values of a query string: numbers, terms and names, with their parameters filled in. It also
// counts them against the limits of query_parser.h.
//
// Thread rule: any one thread. Errors stick as in the lexer, and the methods then return harmless values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "search/query/query_lexer.h"
#include "search/query/query_node.h"
#include "search/query/query_options.h"
#include "search/schema/definition.h"

namespace torc {

class QueryReader : public QueryLexer {
  public:
    QueryReader(const IndexDefinition& definition, std::string_view text, const QueryOptions& options)
        : QueryLexer(text, options.dialect == 1), definition_(definition), options_(options) {}

    const IndexDefinition& definition() const { return definition_; }
    const QueryOptions& options() const { return options_; }
    bool is_dialect_1() const { return options_.dialect == 1; }

    /// The token's text with its escapes, or its parameter's value.
    std::string_view value_of(const QueryToken& token);
    /// A word, a number, a parameter or a quoted string, without escapes.
    std::string take_string();
    /// Never NaN.
    double take_number();
    double take_number(std::string_view name, double min, double max);
    int64_t take_integer(std::string_view name, int64_t min, int64_t max);

    /// `text` has its escapes.
    TermPattern make_term(TermPattern::Kind kind, std::string_view text, bool keeps_case);
    QueryNode make_node(QueryNode::Kind kind);

    /// Returns null if the schema has no such field, which is an error from dialect 2 on.
    const FieldSpec* known_field(const QueryToken& name);
    /// The same for a field of another type. A field with NOINDEX gives null without an error.
    const FieldSpec* searchable_field(const QueryToken& name, FieldType type);
    void refuse_empty_string();

  private:
    const IndexDefinition& definition_;
    const QueryOptions& options_;
    size_t terms_ = 0, nodes_ = 0, parameter_bytes_ = 0;
};

/// Redis finds nothing for a prefix, suffix or infix of one byte.
bool is_too_short_to_expand(const TermPattern& term);

}  // namespace torc
