#include "search/query/query_options.h"

#include <algorithm>
#include <utility>

#include "base/text/ascii.h"
#include "search/schema/option_words.h"
#include "search/schema/schema_limits.h"

namespace torc {

namespace {
namespace query_options_cc {

void take_parameters(OptionWords& words, QueryOptions& options) {
    const std::span<const std::string_view> list = words.take_list(2 * kMaxQueryParameters);
    if (!options.parameters.empty()) return words.refuse("ERR Multiple PARAMS are not allowed");
    if (list.size() % 2 != 0) return words.refuse_value("Parameters must be specified in PARAM VALUE pairs");
    for (size_t i = 0; i < list.size(); i += 2)
        if (!options.parameters.emplace(list[i], list[i + 1]).second)
            return words.refuse("ERR Duplicate parameter `" + word_for_error(list[i]) + "`");
}

TextScorer take_scorer(OptionWords& words) {
    constexpr std::pair<std::string_view, TextScorer> kScorers[] = {
        {"BM25STD", TextScorer::bm25std}, {"BM25", TextScorer::bm25},
        {"TFIDF", TextScorer::tfidf},     {"TFIDF.DOCNORM", TextScorer::tfidf_docnorm},
        {"DISMAX", TextScorer::dismax},   {"DOCSCORE", TextScorer::docscore}};
    const std::string_view word = words.take();
    for (const auto& [name, scorer] : kScorers)
        if (word_is(word, name)) return scorer;
    words.refuse_unsupported("the scorer `" + word_for_error(word) + "`");
    return TextScorer::bm25std;
}

std::optional<uint32_t> take_slop(OptionWords& words) {
    if (words.accept("-1")) return std::nullopt;
    return static_cast<uint32_t>(words.take_count(0, INT32_MAX));
}

}  // namespace query_options_cc
}  // namespace

Result<bool> QueryOptions::consume(std::span<const std::string_view>& words) {
    using namespace query_options_cc;
    OptionWords options(words);
    if (options.accept("PARAMS")) {
        take_parameters(options, *this);
    } else if (options.accept("DIALECT")) {
        dialect = static_cast<uint8_t>(options.take_count(1, 4));
    } else if (options.accept("VERBATIM")) {
        is_verbatim = true;
    } else if (options.accept("NOSTOPWORDS")) {
        keeps_stop_words = true;
    } else if (options.accept("LANGUAGE")) {
        language = options.take_language();
    } else if (options.accept("SCORER")) {
        scorer = take_scorer(options);
    } else if (options.accept("TIMEOUT")) {
        timeout_ms = static_cast<int64_t>(std::min(options.take_count(0, INT64_MAX), kMaxQueryTimeoutMs));
    } else if (options.accept("SLOP")) {
        slop = take_slop(options);
    } else if (options.accept("INORDER")) {
        is_in_order = true;
    } else if (options.accept("INFIELDS")) {
        const std::span<const std::string_view> names = options.take_list(kMaxSchemaFields);
        in_fields.assign(names.begin(), names.end());
    } else {
        return false;
    }
    if (const Result<void> result = options.result(); !result) return fail(result.error());
    words = options.rest();
    return true;
}

}  // namespace torc
