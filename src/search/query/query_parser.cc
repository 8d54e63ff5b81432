// The operators of a query are parsed by precedence climbing. Redis' grammar ranks the tokens that can begin
// a clause along with the operators, so how far `-`, `~` and `@field:` reach depends on what follows:
//
//   query           dialect 1         dialect 2
//   -a b            -(a b)            (-a) b
//   -a "b c"        (-a) "b c"        (-a) "b c"
//   @f:a b          @f:(a b)          (@f:a) b
//   @f:a|b          @f:(a|b)          (@f:a) | b
//   @f:a bb*        (@f:a) bb*        @f:(a bb*)
//   (a) (b)|(c)     a (b|c)           (a b) | c
#include "search/query/query_parser.h"

#include <algorithm>
#include <utility>

#include "base/text/ascii.h"
#include "search/query/field_clauses.h"
#include "search/query/query_reader.h"
#include "search/query/text_clauses.h"
#include "search/query/vector_clauses.h"
#include "search/schema/option_words.h"
#include "search/schema/schema_limits.h"

namespace torc {

namespace {
namespace query_parser_cc {

/// An operator's operand goes on as long as the next token ranks higher than the operator.
struct Ranks {
    int optional, negation, field, all_of, any_of, attributes;
    int quoted, word,
        pattern;  // `word` also stands for `(` and `@field`, and `pattern` for numbers and `$name`
};
constexpr Ranks kDialect1 = {.optional = 1,
                             .negation = 3,
                             .field = 5,
                             .all_of = 6,
                             .any_of = 7,
                             .attributes = 8,
                             .quoted = 2,
                             .word = 4,
                             .pattern = 4};
constexpr Ranks kDialect2 = {.optional = 3,
                             .negation = 3,
                             .field = 6,
                             .all_of = 4,
                             .any_of = 1,
                             .attributes = 5,
                             .quoted = 2,
                             .word = 2,
                             .pattern = 7};

/// Absent if it has only stop words, and then it is left out of the query.
using Clause = std::optional<QueryNode>;
/// The TEXT fields in which words are sought.
using Scope = std::vector<FieldNumber>;

class QueryParser {
  public:
    QueryParser(const IndexDefinition& definition, std::string_view text, const QueryOptions& options)
        : reader_(definition, text, options), ranks_(reader_.is_dialect_1() ? kDialect1 : kDialect2) {}

    Result<ParsedQuery> parse() {
        whole_scope_ = whole_scope();
        ParsedQuery query;
        if (reader_.peek().kind != QueryToken::Kind::end)
            query.filter = take_group(whole_scope_).value_or(QueryNode());
        if (reader_.peek().kind == QueryToken::Kind::arrow) query.nearest = take_nearest();
        reader_.expect(QueryToken::Kind::end);
        check_distance_names(reader_, query);
        if (const std::optional<std::string>& error = reader_.error())
            return fail(ErrorKind::invalid, *error);

        apply_proximity_options(query.filter);
        const std::string& language = reader_.options().language;
        query.language = language.empty() ? reader_.definition().language : language;
        return query;
    }

  private:
    Scope whole_scope() const {
        const std::vector<std::string_view>& names = reader_.options().in_fields;
        Scope scope;
        for (const FieldSpec& field : reader_.definition().fields)
            if (field.type == FieldType::text && field.is_indexed &&
                (names.empty() || std::ranges::contains(names, field.name)))
                scope.push_back(reader_.definition().number_of(field));
        return scope;
    }

    /// The whole filter, or what stands in parentheses.
    Clause take_group(const Scope& scope) {
        const bool is_behind_field = &scope != &whole_scope_;
        if (!is_behind_field && reader_.accept('*')) return reader_.make_node(QueryNode::Kind::everything);
        return take_expression(scope, 0);
    }

    /// Returns 0 if the token begins no clause.
    int rank_of_clause(const QueryToken& token) const {
        using enum QueryToken::Kind;
        if (token.is('~')) return ranks_.optional;
        if (token.is('-')) return ranks_.negation;
        if (token.kind == quoted) return ranks_.quoted;
        if (token.kind == word || token.kind == field || token.is('(')) return ranks_.word;
        if (token.kind == pattern || token.kind == number || token.kind == parameter || token.is('%'))
            return ranks_.pattern;
        return 0;
    }

    bool is_before_attributes() const {
        return reader_.peek().kind == QueryToken::Kind::arrow && reader_.peek_second().is('{');
    }

    Clause take_expression(const Scope& scope, int rank) {
        Clause left = take_clause(scope);
        for (;;) {
            if (ranks_.attributes > rank && is_before_attributes()) {
                take_attributes(left);
            } else if (ranks_.any_of > rank && reader_.accept('|')) {
                join(QueryNode::Kind::any_of, left, take_expression(scope, ranks_.any_of));
            } else if (rank != ranks_.all_of && rank_of_clause(reader_.peek()) > rank) {
                // The caller's loop goes on with an intersection, so that a long one needs no deep recursion.
                join(QueryNode::Kind::all_of, left, take_expression(scope, ranks_.all_of));
            } else {
                return left;
            }
        }
    }

    void join(QueryNode::Kind kind, Clause& left, Clause right) {
        if (!right) return;
        if (!left) {
            left = std::move(right);
            return;
        }
        if (left->kind != kind || left->weight != 1 || left->slop || left->is_in_order) {
            QueryNode parent = reader_.make_node(kind);
            parent.children.push_back(std::move(*left));
            left = std::move(parent);
        }
        left->children.push_back(std::move(*right));
    }

    Clause take_clause(const Scope& scope) {
        const QueryToken& next = reader_.peek();
        if (next.is('(') || next.is('-') || next.is('~') || next.kind == QueryToken::Kind::field) {
            if (++depth_ > kMaxQueryDepth)
                reader_.refuse("ERR a query may be nested " + std::to_string(kMaxQueryDepth) + " deep");
            Clause clause = take_nested_clause(scope);
            --depth_;
            return clause;
        }
        if (!reader_.is_dialect_1() && reader_.peek_second().is('(') && reader_.accept_word("ismissing"))
            return take_missing_clause(reader_);
        return take_text_clause(reader_, scope);
    }

    Clause take_nested_clause(const Scope& scope) {
        if (reader_.accept('-'))
            return wrapped(QueryNode::Kind::negation, take_expression(scope, ranks_.negation));
        if (reader_.accept('~'))
            return wrapped(QueryNode::Kind::optional, take_expression(scope, ranks_.optional));
        if (!reader_.accept('(')) return take_field_clause(scope);
        Clause group = take_group(scope);
        reader_.expect(')');
        return group;
    }

    Clause wrapped(QueryNode::Kind kind, Clause child) {
        if (!child) return std::nullopt;
        QueryNode node = reader_.make_node(kind);
        node.children.push_back(std::move(*child));
        return node;
    }

    Clause take_field_clause(const Scope& scope) {
        const QueryToken name = reader_.take();
        if (reader_.peek().kind == QueryToken::Kind::comparison) return take_comparison_clause(reader_, name);
        if (!reader_.accept(':')) return take_expression(take_scope(scope, name), ranks_.field);
        if (reader_.accept('{')) return take_tag_clause(reader_, name);
        if (reader_.peek_second().is('{') && reader_.accept('('))
            return take_tag_groups_clause(reader_, name);
        if (!reader_.accept('[')) return take_expression(narrowed(scope, {name}), ranks_.field);
        if (reader_.accept_word("VECTOR_RANGE")) return take_vector_range_clause(reader_, name);
        return take_range_clause(reader_, name);
    }

    /// Takes the rest of `@a|b|c:`.
    Scope take_scope(const Scope& outer, const QueryToken& first_name) {
        std::vector<QueryToken> names = {first_name};
        while (names.size() < kMaxSchemaFields && reader_.accept('|')) {
            if (reader_.peek().kind == QueryToken::Kind::number)
                names.push_back(reader_.take());
            else
                names.push_back(reader_.expect(QueryToken::Kind::word));
        }
        reader_.expect(':');
        return narrowed(outer, names);
    }

    Scope narrowed(const Scope& outer, const std::vector<QueryToken>& names) {
        Scope scope;
        for (const QueryToken& name : names) {
            const FieldSpec* const field = reader_.searchable_field(name, FieldType::text);
            if (field == nullptr) continue;
            const FieldNumber number = reader_.definition().number_of(*field);
            if (std::ranges::binary_search(outer, number) && !std::ranges::binary_search(scope, number))
                scope.insert(std::ranges::lower_bound(scope, number), number);
        }
        return scope;
    }

    VectorClause take_nearest() {
        reader_.take();
        reader_.expect('[');
        VectorClause clause = take_nearest_clause(reader_);
        if (is_before_attributes())
            take_attribute_list(
                [&](std::string_view name) { return take_vector_setting(reader_, name, clause, false); });
        return clause;
    }

    /// Takes `=>{$name: value; ...}`. `take_value` returns false for a name that it doesn't know.
    void take_attribute_list(const auto& take_value) {
        reader_.take();
        reader_.take();
        while (reader_.peek().kind == QueryToken::Kind::parameter) {
            const std::string_view name = reader_.take().text;
            reader_.expect(':');
            if (!take_value(name)) reader_.refuse("ERR Invalid attribute " + word_for_error(name));
            if (!reader_.accept(';')) break;
        }
        reader_.expect('}');
    }

    void take_attributes(Clause& clause) {
        QueryNode left_out;
        QueryNode& node = clause ? *clause : left_out;
        take_attribute_list([&](std::string_view name) { return take_attribute(name, node); });
    }

    bool take_attribute(std::string_view name, QueryNode& node) {
        const bool has_positions = node.kind == QueryNode::Kind::all_of;
        if (word_is(name, "weight")) {
            node.weight = reader_.take_number("$weight", 0, kMaxTextWeight);
        } else if (word_is(name, "slop")) {
            const int64_t slop = reader_.take_integer("$slop", -1, INT32_MAX);
            if (has_positions && slop >= 0) node.slop = static_cast<uint32_t>(slop);
        } else if (word_is(name, "inorder")) {
            node.is_in_order = take_boolean() && has_positions;
        } else if (word_is(name, "phonetic")) {
            if (take_boolean()) reader_.refuse("ERR $phonetic is not supported");
        } else {
            return node.kind == QueryNode::Kind::vector_range &&
                   take_vector_setting(reader_, name, node.vector, true);
        }
        return true;
    }

    bool take_boolean() {
        const std::string value = reader_.take_string();
        if (word_is(value, "true") || value == "1") return true;
        if (!word_is(value, "false") && value != "0")
            reader_.refuse("ERR Invalid value (" + word_for_error(value) + "): expected true or false");
        return false;
    }

    void apply_proximity_options(QueryNode& node) const {
        if (node.kind == QueryNode::Kind::all_of) {
            if (!node.slop) node.slop = reader_.options().slop;
            if (reader_.options().is_in_order) node.is_in_order = true;
        }
        for (QueryNode& child : node.children) apply_proximity_options(child);
    }

    QueryReader reader_;
    const Ranks& ranks_;
    Scope whole_scope_;
    size_t depth_ = 0;
};

}  // namespace query_parser_cc
}  // namespace

Result<ParsedQuery> parse_query_string(const IndexDefinition& definition, std::string_view text,
                                       const QueryOptions& options) {
    // Dialect 3 differs from 2 in showing all matches of a JSON path, and 4 may also skip the counting.
    if (options.dialect > 2 && definition.is_on_json)
        return fail(ErrorKind::invalid,
                    "ERR DIALECT " + std::to_string(options.dialect) + " is not supported on a JSON index");
    if (text.size() > kMaxQueryBytes)
        return fail(ErrorKind::invalid, "ERR a query may have " + std::to_string(kMaxQueryBytes) + " bytes");
    return query_parser_cc::QueryParser(definition, text, options).parse();
}

}  // namespace torc
