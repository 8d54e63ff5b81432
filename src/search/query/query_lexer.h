// Cuts a query string into tokens, as Redis does: the longest token wins, and punctuation that has no meaning
// only separates tokens.
//
// The first error sticks: from then on the lexer is at its end, so a parser unwinds without further checks.
//
// Thread rule: any one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "search/query/query_node.h"

namespace torc {

struct QueryToken {
    enum class Kind : uint8_t {
        end,
        word,
        number,
        parameter,   // $name
        field,       // @name
        quoted,      // "some words", and from dialect 2 on 'some words'
        pattern,     // word*, *word, *word*, w'w?rd*'
        comparison,  // ==, !=, <, <=, >, >= behind a field
        arrow,       // =>
        sign,        // one of | ( ) { } [ ] : ; - ~ * % "
    };

    Kind kind = Kind::end;
    std::string_view text = {};  // with its escapes, but without the `$`, `@`, quotes or stars around it
    size_t offset = 0;
    TermPattern::Kind pattern = TermPattern::Kind::exact;
    bool is_parameter = false;  // also of a pattern such as $name*

    bool is(char sign) const { return kind == Kind::sign && text[0] == sign; }
    bool is_plain_term() const {
        return kind == Kind::word || kind == Kind::number || kind == Kind::parameter;
    }
};

class QueryLexer {
  public:
    QueryLexer(std::string_view text, bool is_dialect_1);

    const QueryToken& peek() const { return next_; }
    const QueryToken& peek_second() const { return second_; }
    QueryToken take();
    bool accept(char sign);
    /// Takes the next token if it is this word, in any case.
    bool accept_word(std::string_view word);
    /// Anything else is a syntax error.
    void expect(char sign);
    QueryToken expect(QueryToken::Kind kind);

    void refuse(std::string message);
    /// Adds the token's place to the message.
    void refuse_at(const QueryToken& token, std::string_view message = "Syntax error");
    const std::optional<std::string>& error() const { return error_; }

  private:
    QueryToken scan();
    std::optional<QueryToken> scan_operator();
    std::optional<QueryToken> scan_wildcard();
    std::optional<QueryToken> scan_term();
    std::optional<QueryToken> scan_bare_term(size_t& at) const;
    QueryToken cut(QueryToken::Kind kind, size_t begin, size_t end);

    char byte_at(size_t at) const { return at < text_.size() ? text_[at] : '\0'; }
    // Each of these returns `at` if no such token begins there.
    size_t end_of_word(size_t at) const;
    size_t end_of_field_name(size_t at) const;
    size_t end_of_digits(size_t at) const;
    size_t end_of_number(size_t at) const;
    size_t end_of_quoted(size_t at) const;

    std::string_view text_;
    size_t at_ = 0;
    bool is_dialect_1_, is_in_brackets_ = false, is_behind_field_ = false;
    QueryToken next_, second_;
    std::optional<std::string> error_;
};

}  // namespace torc
