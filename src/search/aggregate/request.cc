#include "search/aggregate/request.h"

#include <utility>

#include "base/text/ascii.h"
#include "search/aggregate/property_name.h"
#include "search/schema/option_words.h"

namespace torc::aggregate {
namespace {
namespace request_cc {

using Words = std::span<const std::string_view>;

constexpr uint64_t kMaxNumber = INT64_MAX;  // so that an offset plus a count can't overflow
constexpr uint64_t kMaxReducerArguments = 4;

std::string generated_alias(std::string_view function, Words arguments) {
    std::string alias = "__generated_alias" + std::string(function);
    for (size_t i = 0; i < arguments.size(); ++i)
        alias.append(i > 0 ? "," : "").append(without_at_sign(arguments[i]));
    return lower_case(alias);
}

class Parser {
  public:
    explicit Parser(Words words) : words_(words) {}

    Result<Request> parse() {
        if (words_.empty()) words_.refuse("ERR FT.AGGREGATE needs a query");
        request_.query = words_.take();
        while (!words_.empty()) {
            clause();
            if (request_.clauses.size() > kMaxClauses) refuse_more("steps", kMaxClauses);
        }
        if (const auto result = words_.result(); !result) return fail(result.error());
        return std::move(request_);
    }

  private:
    void clause() {
        if (words_.accept("LOAD")) return load();
        if (words_.accept("APPLY")) return apply();
        if (words_.accept("FILTER")) return filter();
        if (words_.accept("GROUPBY")) return group_by();
        if (words_.accept("SORTBY")) return sort_by();
        if (words_.accept("LIMIT")) return limit();
        if (words_.accept("WITHCURSOR")) return with_cursor();
        if (words_.accept("FORMAT")) return format();
        if (words_.accept("WITHCOUNT") || words_.accept("WITHOUTCOUNT")) return;  // the total is always exact
        if (words_.accept("ADDSCORES")) {
            request_.adds_scores = true;
            return;
        }
        if (words_.accept(kRoundWord)) {
            request_.round = words_.take();
            return;
        }
        query_option();
    }

    void query_option() {
        Words rest = words_.rest();
        const auto is_option = request_.options.consume(rest);
        if (!is_option) return words_.refuse(is_option.error().message);
        if (!*is_option) return words_.refuse("ERR Unknown or unsupported argument " + quoted_word(rest[0]));
        words_ = OptionWords(rest);
    }

    void load() {
        LoadClause load{.loads_all = words_.accept("*")};
        OptionWords fields(load.loads_all ? Words() : words_.take_list(3 * kMaxProperties));
        while (!fields.empty()) {
            const std::string_view path = without_at_sign(fields.take());
            load.fields.push_back({path, fields.accept("AS") ? fields.take() : path});
        }
        if (const auto result = fields.result(); !result) words_.refuse(result.error().message);
        request_.clauses.emplace_back(std::move(load));
    }

    void apply() {
        const std::string_view text = words_.take();
        request_.clauses.emplace_back(ExpressionClause{text, words_.accept("AS") ? words_.take() : text});
    }

    void filter() { request_.clauses.emplace_back(ExpressionClause{words_.take(), std::nullopt}); }

    void group_by() {
        GroupClause group;
        for (const std::string_view word : words_.take_list(kMaxProperties))
            group.properties.push_back(property(word));
        while (words_.accept("REDUCE")) {
            if (group.reducers.size() == kMaxProperties) return refuse_more("properties", kMaxProperties);
            const std::string_view function = words_.take();
            if (word_is(function, "COLLECT")) return words_.refuse_unsupported("REDUCE COLLECT");
            const Words arguments = words_.take_list(kMaxReducerArguments);
            group.reducers.push_back(
                {function, arguments,
                 words_.accept("AS") ? std::string(words_.take()) : generated_alias(function, arguments)});
        }
        request_.clauses.emplace_back(std::move(group));
        sort_place_.reset();
    }

    SortClause& sort_clause() {
        if (!sort_place_) {
            sort_place_ = request_.clauses.size();
            request_.clauses.emplace_back(SortClause());
        }
        return std::get<SortClause>(request_.clauses[*sort_place_]);
    }

    void sort_by() {
        OptionWords keys(words_.take_list(2 * kMaxSortKeys));
        if (keys.empty()) return;
        SortClause& sort = sort_clause();
        if (!sort.keys.empty())
            words_.refuse("ERR Multiple SORTBY steps are not allowed. Sort by all fields in one");
        while (!keys.empty()) {
            const std::string_view name = property(keys.take());
            sort.keys.push_back({.name = name, .is_descending = !keys.accept("ASC") && keys.accept("DESC")});
        }
        if (sort.keys.size() > kMaxSortKeys) refuse_more("sort keys", kMaxSortKeys);
        if (const uint64_t max = words_.accept("MAX") ? number() : 0; max != 0) sort.count = max;
    }

    void limit() {
        SortClause& sort = sort_clause();
        sort.offset = number();
        sort.count = number();
        if (sort.offset != 0 && sort.count == 0u)
            words_.refuse_value("The offset must be 0 if the count is 0");
    }

    void with_cursor() {
        CursorTable::Options& cursor = request_.cursor.emplace();
        while (true) {
            if (words_.accept("COUNT")) {
                cursor.count = number();
            } else if (words_.accept("MAXIDLE")) {
                cursor.idle_ms = number();
            } else {
                return;
            }
        }
    }

    void format() {
        const std::string_view name = words_.take();
        if (!word_is(name, "STRING")) words_.refuse_unsupported("FORMAT " + quoted_word(name));
    }

    uint64_t number() { return words_.take_count(0, kMaxNumber); }

    std::string_view property(std::string_view word) {
        if (!word.starts_with('@')) words_.refuse_value(quoted_word(word) + " must begin with @");
        return without_at_sign(word);
    }

    void refuse_more(const std::string& things, size_t most) {
        words_.refuse("ERR An aggregation may have at most " + std::to_string(most) + " " + things);
    }

    OptionWords words_;
    Request request_;
    std::optional<size_t> sort_place_;  // among the clauses, since the last GROUPBY
};

}  // namespace request_cc
}  // namespace

Result<Request> parse_request(std::span<const std::string_view> words) {
    return request_cc::Parser(words).parse();
}

}  // namespace torc::aggregate
