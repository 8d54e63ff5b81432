#include "search/query/text_clauses.h"

#include <algorithm>
#include <utility>

#include "search/text/tokenizer.h"
#include "search/text/word_match.h"

namespace torc {

namespace {
namespace text_clauses_cc {

class TextClauseParser {
  public:
    TextClauseParser(QueryReader& reader, const std::vector<FieldNumber>& fields)
        : reader_(reader), fields_(fields) {}

    std::optional<QueryNode> take() {
        if (reader_.peek().is('%')) return take_fuzzy_word();
        if (reader_.peek().is_plain_term()) return take_plain_words();
        const QueryToken token = reader_.take();
        if (token.kind == QueryToken::Kind::quoted) return phrase(token.text);
        if (token.kind != QueryToken::Kind::pattern) reader_.refuse_at(token);
        return word_node(reader_.make_term(token.pattern, reader_.value_of(token), false));
    }

  private:
    bool has_field_with(bool FieldSpec::* flag) const {
        return std::ranges::any_of(
            fields_, [&](FieldNumber field) { return reader_.definition().fields[field].*flag; });
    }

    bool is_stop_word(std::string_view word) const {
        return !reader_.options().keeps_stop_words && reader_.definition().is_stop_word(word);
    }

    QueryNode word_node(TermPattern term) {
        if (fields_.empty() || is_too_short_to_expand(term))
            return reader_.make_node(QueryNode::Kind::nothing);
        if (term.text.empty() && !has_field_with(&FieldSpec::indexes_empty)) reader_.refuse_empty_string();
        QueryNode node = reader_.make_node(QueryNode::Kind::word);
        node.fields = fields_;
        node.terms.push_back(std::move(term));
        return node;
    }

    std::optional<QueryNode> joined(std::vector<QueryNode> words) {
        if (words.empty()) return std::nullopt;
        if (words.size() == 1) return std::move(words[0]);
        QueryNode node = reader_.make_node(QueryNode::Kind::all_of);
        node.children = std::move(words);
        return node;
    }

    std::optional<QueryNode> take_plain_words() {
        std::vector<QueryNode> words;
        do {
            TermPattern term =
                reader_.make_term(TermPattern::Kind::exact, reader_.value_of(reader_.take()), false);
            if (is_stop_word(term.text)) {
                // In Redis' grammar a run goes on behind a stop word only once it has two words.
                if (words.size() < 2) break;
                continue;
            }
            term.is_stemmed = !reader_.options().is_verbatim && !term.text.empty() &&
                              has_field_with(&FieldSpec::is_stemmed);
            words.push_back(word_node(std::move(term)));
        } while (reader_.is_dialect_1() && reader_.peek().is_plain_term());
        return joined(std::move(words));
    }

    /// It is split as a document is, and isn't stemmed.
    std::optional<QueryNode> phrase(std::string_view text) {
        if (text.empty()) return word_node({});
        std::vector<QueryNode> words;
        for (WordTokenizer tokenizer(text); !reader_.error() && tokenizer.next();)
            if (!is_stop_word(tokenizer.word()))
                words.push_back(word_node({.text = std::string(tokenizer.word())}));
        std::optional<QueryNode> node = joined(std::move(words));
        if (node && node->kind == QueryNode::Kind::all_of) {
            node->slop = 0;
            node->is_in_order = true;
        }
        return node;
    }

    QueryNode take_fuzzy_word() {
        uint8_t distance = 0;
        while (distance < kMaxWordEdits && reader_.accept('%')) ++distance;
        if (!reader_.peek().is_plain_term()) reader_.refuse_at(reader_.peek());
        TermPattern term =
            reader_.make_term(TermPattern::Kind::fuzzy, reader_.value_of(reader_.take()), false);
        term.distance = distance;
        for (uint8_t i = 0; i < distance; ++i) reader_.expect('%');
        return word_node(std::move(term));
    }

    QueryReader& reader_;
    const std::vector<FieldNumber>& fields_;
};

}  // namespace text_clauses_cc
}  // namespace

std::optional<QueryNode> take_text_clause(QueryReader& reader, const std::vector<FieldNumber>& fields) {
    return text_clauses_cc::TextClauseParser(reader, fields).take();
}

}  // namespace torc
