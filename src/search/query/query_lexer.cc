#include "search/query/query_lexer.h"

#include <algorithm>
#include <utility>

#include "base/text/ascii.h"
#include "search/schema/option_words.h"
#include "search/text/characters.h"

namespace torc {

QueryLexer::QueryLexer(std::string_view text, bool is_dialect_1) : text_(text), is_dialect_1_(is_dialect_1) {
    take();
    take();
}

QueryToken QueryLexer::take() {
    const QueryToken taken = std::exchange(next_, second_);
    second_ = scan();
    is_behind_field_ = second_.kind == QueryToken::Kind::field;
    if (second_.is('[') || second_.is(']')) is_in_brackets_ = second_.is('[');
    return taken;
}

bool QueryLexer::accept(char sign) {
    if (!next_.is(sign)) return false;
    take();
    return true;
}

bool QueryLexer::accept_word(std::string_view word) {
    if (next_.kind != QueryToken::Kind::word || !word_is(next_.text, word)) return false;
    take();
    return true;
}

void QueryLexer::expect(char sign) {
    if (!accept(sign)) refuse_at(next_);
}

QueryToken QueryLexer::expect(QueryToken::Kind kind) {
    if (next_.kind != kind) refuse_at(next_);
    return take();
}

void QueryLexer::refuse(std::string message) {
    if (!error_) error_ = std::move(message);
    at_ = text_.size();
    next_ = second_ = {.offset = at_};
}

void QueryLexer::refuse_at(const QueryToken& token, std::string_view message) {
    const std::string near = token.kind == QueryToken::Kind::end ? "the end" : word_for_error(token.text);
    refuse(std::string(message) + " at offset " + std::to_string(token.offset) + " near " + near);
}

QueryToken QueryLexer::scan() {
    constexpr std::string_view kSigns = "|(){}[]:;-~*%\"";
    for (; at_ < text_.size(); ++at_) {
        if (const std::optional<QueryToken> token = scan_operator()) return *token;
        if (const std::optional<QueryToken> token = scan_wildcard()) return *token;
        if (const std::optional<QueryToken> token = scan_term()) return *token;
        if (kSigns.contains(text_[at_])) return cut(QueryToken::Kind::sign, at_, at_ + 1);
    }
    return {.offset = at_};
}

QueryToken QueryLexer::cut(QueryToken::Kind kind, size_t begin, size_t end) {
    return {.kind = kind, .text = text_.substr(begin, end - begin), .offset = std::exchange(at_, end)};
}

std::optional<QueryToken> QueryLexer::scan_operator() {
    const char first = text_[at_], second = byte_at(at_ + 1);
    if (first == '=' && second == '>') return cut(QueryToken::Kind::arrow, at_, at_ + 2);
    if (first == '@') {
        const size_t end = end_of_field_name(at_ + 1);
        if (end > at_ + 1) return cut(QueryToken::Kind::field, at_ + 1, end);
    }
    if (is_dialect_1_ || !is_behind_field_) return std::nullopt;
    if (first == '<' || first == '>' || ((first == '=' || first == '!') && second == '='))
        return cut(QueryToken::Kind::comparison, at_, at_ + (second == '=' ? 2 : 1));
    return std::nullopt;
}

std::optional<QueryToken> QueryLexer::scan_wildcard() {
    if (is_dialect_1_ || text_[at_] != 'w') return std::nullopt;
    const size_t end = end_of_quoted(at_ + 1);
    if (end <= at_ + 3) return std::nullopt;
    const bool is_parameter = text_[at_ + 2] == '$';
    QueryToken token = cut(QueryToken::Kind::pattern, at_ + (is_parameter ? 3 : 2), end - 1);
    token.pattern = TermPattern::Kind::wildcard;
    token.is_parameter = is_parameter;
    at_ = end;
    return token;
}

std::optional<QueryToken> QueryLexer::scan_term() {
    using enum TermPattern::Kind;
    const bool has_star_before = text_[at_] == '*';
    size_t end = at_ + (has_star_before ? 1 : 0);
    std::optional<QueryToken> token = scan_bare_term(end);
    if (!token) return std::nullopt;

    const bool has_star_behind = byte_at(end) == '*';
    if (has_star_before || has_star_behind) {
        token->kind = QueryToken::Kind::pattern;
        token->pattern = !has_star_before ? prefix : has_star_behind ? infix : suffix;
    }
    token->offset = std::exchange(at_, end + (has_star_behind ? 1 : 0));
    return token;
}

/// Moves `at` behind the term.
std::optional<QueryToken> QueryLexer::scan_bare_term(size_t& at) const {
    const size_t begin = at;
    if (at = end_of_quoted(begin); at > begin)
        return QueryToken{.kind = QueryToken::Kind::quoted, .text = text_.substr(begin + 1, at - begin - 2)};
    if (byte_at(begin) == '$') {
        at = end_of_word(begin + 1);
        if (at == begin + 1) return std::nullopt;
        return QueryToken{.kind = QueryToken::Kind::parameter,
                          .text = text_.substr(begin + 1, at - begin - 1),
                          .is_parameter = true};
    }
    const size_t word_end = end_of_word(begin), number_end = end_of_number(begin);
    at = std::max(word_end, number_end);
    if (at == begin) return std::nullopt;
    return QueryToken{.kind = at == number_end ? QueryToken::Kind::number : QueryToken::Kind::word,
                      .text = text_.substr(begin, at - begin)};
}

size_t QueryLexer::end_of_word(size_t at) const {
    for (;;) {
        if (is_search_word_byte(byte_at(at)))
            ++at;
        else if (byte_at(at) == '\\' && is_search_escapable(byte_at(at + 1)))
            at += 2;
        else
            return at;
    }
}

/// LangChain.js doesn't escape the dots and dashes of a name such as `metadata.year`. In Redis they end the
/// name, but no valid query goes on like that.
size_t QueryLexer::end_of_field_name(size_t at) const {
    size_t end = end_of_word(at);
    while (end > at && (byte_at(end) == '.' || byte_at(end) == '-') && is_search_word_byte(byte_at(end + 1)))
        end = end_of_word(end + 1);
    return end;
}

size_t QueryLexer::end_of_digits(size_t at) const {
    while (is_decimal_digit(byte_at(at))) ++at;
    return at;
}

size_t QueryLexer::end_of_number(size_t at) const {
    // Among words, dialect 1 has no numbers such as +1, .5 and 5.
    const bool is_strict = is_dialect_1_ && !is_in_brackets_;
    const size_t begin = at + (byte_at(at) == '-' || (byte_at(at) == '+' && !is_strict) ? 1 : 0);
    if (word_is(text_.substr(begin, 3), "inf") && !is_search_word_byte(byte_at(begin + 3))) return begin + 3;

    size_t end = end_of_digits(begin);
    if (byte_at(end) == '.') {
        const size_t fraction_end = end_of_digits(end + 1);
        const bool has_whole = end > begin, has_fraction = fraction_end > end + 1;
        if (is_strict ? has_whole && has_fraction : has_whole || has_fraction) end = fraction_end;
    }
    if (end == begin) return at;
    if (lower_case(byte_at(end)) != 'e') return end;
    const size_t exponent = end + (byte_at(end + 1) == '-' || byte_at(end + 1) == '+' ? 2 : 1);
    return is_decimal_digit(byte_at(exponent)) ? end_of_digits(exponent) : end;
}

size_t QueryLexer::end_of_quoted(size_t at) const {
    const char quote = byte_at(at);
    if (quote != '"' && (quote != '\'' || is_dialect_1_)) return at;
    for (size_t i = at + 1; i < text_.size(); i += text_[i] == '\\' ? 2 : 1)
        if (text_[i] == quote) return i + 1;
    return at;
}

}  // namespace torc
