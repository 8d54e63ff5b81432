#include "search/query/query_reader.h"

#include "base/text/ascii.h"
#include "resp/number.h"
#include "search/query/query_parser.h"
#include "search/schema/option_words.h"
#include "search/text/letter_case.h"
#include "search/text/tokenizer.h"

namespace torc {

std::string_view QueryReader::value_of(const QueryToken& token) {
    if (!token.is_parameter) return token.text;
    if (is_dialect_1()) {
        refuse_at(token, "Syntax error: parameters need DIALECT 2");
        return {};
    }
    const auto found = options_.parameters.find(token.text);
    if (found == options_.parameters.end()) {
        refuse("No such parameter `" + word_for_error(token.text) + "`");
        return {};
    }
    parameter_bytes_ += found->second.size();
    if (parameter_bytes_ <= kMaxQueryBytes) return found->second;
    refuse("ERR a query may use " + std::to_string(kMaxQueryBytes) + " bytes of parameters");
    return {};
}

std::string QueryReader::take_string() {
    if (!peek().is_plain_term() && peek().kind != QueryToken::Kind::quoted) refuse_at(peek());
    std::string text;
    append_unescaped_word(text, value_of(take()));
    return text;
}

double QueryReader::take_number() {
    const bool is_negated = accept('-');
    const QueryToken token =
        peek().kind == QueryToken::Kind::parameter ? take() : expect(QueryToken::Kind::number);
    const std::string_view text = value_of(token);
    const std::optional<double> number = parse_double(text);
    if (!number) refuse_at(token, "ERR Invalid numeric value (" + word_for_error(text) + ")");
    return is_negated ? -number.value_or(0) : number.value_or(0);
}

double QueryReader::take_number(std::string_view name, double min, double max) {
    const double number = take_number();
    if (number >= min && number <= max) return number;
    refuse("ERR Invalid value for " + std::string(name) + ": expected a number from " +
           format_long_double(min) + " to " + format_long_double(max));
    return min;
}

int64_t QueryReader::take_integer(std::string_view name, int64_t min, int64_t max) {
    const std::optional<int64_t> number = parse_digits<int64_t>(take_string());
    if (number && *number >= min && *number <= max) return *number;
    refuse("ERR Invalid value for " + std::string(name) + ": expected an integer from " +
           std::to_string(min) + " to " + std::to_string(max));
    return min;
}

TermPattern QueryReader::make_term(TermPattern::Kind kind, std::string_view text, bool keeps_case) {
    if (++terms_ > kMaxQueryTerms)
        refuse("ERR a query may have " + std::to_string(kMaxQueryTerms) + " words and tags");
    const bool is_wildcard = kind == TermPattern::Kind::wildcard;
    if ((is_wildcard || kind == TermPattern::Kind::fuzzy) && text.size() > kMaxTermPatternBytes)
        refuse("ERR a wildcard pattern or a fuzzy word may have " + std::to_string(kMaxTermPatternBytes) +
               " bytes");
    TermPattern term{.kind = kind};
    if (is_wildcard)
        term.text = text;
    else
        append_unescaped_word(term.text, text);
    if (!keeps_case && !is_folded_ascii(term.text)) term.text = folded_text(term.text);
    return term;
}

QueryNode QueryReader::make_node(QueryNode::Kind kind) {
    if (++nodes_ > kMaxQueryNodes)
        refuse("ERR a query may have " + std::to_string(kMaxQueryNodes) + " words, clauses and operators");
    return {.kind = kind};
}

const FieldSpec* QueryReader::known_field(const QueryToken& name) {
    std::string unescaped;
    append_unescaped_word(unescaped, name.text);
    const FieldSpec* const field = definition_.field(unescaped);
    if (field == nullptr && !is_dialect_1()) refuse_at(name, "Unknown field");
    return field;
}

const FieldSpec* QueryReader::searchable_field(const QueryToken& name, FieldType type) {
    constexpr const char* kTypeNames[] = {"TEXT", "TAG", "NUMERIC", "GEO", "VECTOR"};
    const FieldSpec* const field = known_field(name);
    if (field == nullptr) return nullptr;
    if (field->type == type) return field->is_indexed ? field : nullptr;
    if (!is_dialect_1())
        refuse_at(name, std::string("Expected a ") + kTypeNames[static_cast<size_t>(type)] + " field");
    return nullptr;
}

void QueryReader::refuse_empty_string() {
    refuse("ERR Use `INDEXEMPTY` in field creation in order to index and query for empty strings");
}

bool is_too_short_to_expand(const TermPattern& term) {
    using enum TermPattern::Kind;
    if (term.kind != prefix && term.kind != suffix && term.kind != infix) return false;
    return term.text.size() < 2;
}

}  // namespace torc
