#include "search/aggregate/request.h"

#include <utility>

#include "base/text/ascii.h"
#include "search/aggregate/property_name.h"

namespace torc::aggregate {
namespace {
namespace request_cc {

using Words = std::span<const std::string_view>;

bool take(Words& words, std::string_view keyword) {
    if (words.empty() || !word_is(words[0], keyword)) return false;
    words = words.subspan(1);
    return true;
}

std::string generated_alias(std::string_view function, Words arguments) {
    std::string alias = "__generated_alias" + std::string(function);
    for (size_t i = 0; i < arguments.size(); ++i)
        alias.append(i > 0 ? "," : "").append(without_at_sign(arguments[i]));
    return lower_case(alias);
}

/// After the first error no words are left, and each read gives an empty value.
class Parser {
  public:
    explicit Parser(Words words) : words_(words) {}

    Result<Request> parse() {
        request_.query = word(words_, "FT.AGGREGATE");
        while (!words_.empty()) {
            clause();
            if (request_.clauses.size() > kMaxClauses) refuse_more("steps", kMaxClauses);
        }
        if (error_) return fail(*error_);
        return std::move(request_);
    }

  private:
    void clause() {
        if (take(words_, "LOAD")) return load();
        if (take(words_, "APPLY")) return apply();
        if (take(words_, "FILTER")) return filter();
        if (take(words_, "GROUPBY")) return group_by();
        if (take(words_, "SORTBY")) return sort_by();
        if (take(words_, "LIMIT")) return limit();
        if (take(words_, "WITHCURSOR")) return with_cursor();
        if (take(words_, "FORMAT")) return format();
        if (take(words_, "WITHCOUNT") || take(words_, "WITHOUTCOUNT")) return;  // the total is always exact
        if (take(words_, "ADDSCORES")) {
            request_.adds_scores = true;
            return;
        }
        const auto is_option = request_.options.consume(words_);
        if (!is_option) return stop(is_option.error());
        if (!*is_option) refuse("Unknown or unsupported argument " + quoted_word(words_[0]));
    }

    void load() {
        LoadClause load{.loads_all = take(words_, "*")};
        Words fields = load.loads_all ? Words() : counted_words("LOAD");
        while (!fields.empty()) {
            if (load.fields.size() == kMaxProperties) return refuse_more("properties", kMaxProperties);
            const std::string_view path = without_at_sign(word(fields, "LOAD"));
            load.fields.push_back({path, take(fields, "AS") ? word(fields, "AS") : path});
        }
        request_.clauses.emplace_back(std::move(load));
    }

    void apply() {
        const std::string_view text = word(words_, "APPLY");
        request_.clauses.emplace_back(ExpressionClause{text, take(words_, "AS") ? word(words_, "AS") : text});
    }

    void filter() { request_.clauses.emplace_back(ExpressionClause{word(words_, "FILTER"), std::nullopt}); }

    void group_by() {
        GroupClause group;
        const Words properties = counted_words("GROUPBY");
        if (properties.size() > kMaxProperties) return refuse_more("properties", kMaxProperties);
        for (const std::string_view property : properties) {
            if (!property.starts_with('@'))
                return refuse("Bad arguments for GROUPBY: " + quoted_word(property) + " must begin with @");
            group.properties.push_back(property.substr(1));
        }
        while (take(words_, "REDUCE")) {
            if (group.reducers.size() == kMaxProperties) return refuse_more("properties", kMaxProperties);
            const std::string_view function = word(words_, "REDUCE");
            const Words arguments = counted_words("REDUCE");
            group.reducers.push_back({function, arguments,
                                      take(words_, "AS") ? std::string(word(words_, "AS"))
                                                         : generated_alias(function, arguments)});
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
        const Words keys = counted_words("SORTBY");
        if (keys.empty()) return;
        SortClause& sort = sort_clause();
        if (!sort.keys.empty())
            return refuse("Multiple SORTBY steps are not allowed. Sort by all fields in one");
        for (const std::string_view key : keys) {
            if (key.starts_with('@')) {
                if (sort.keys.size() == kMaxSortKeys) return refuse_more("sort keys", kMaxSortKeys);
                sort.keys.push_back({key.substr(1)});
            } else if (!sort.keys.empty() && (word_is(key, "ASC") || word_is(key, "DESC"))) {
                sort.keys.back().is_descending = word_is(key, "DESC");
            } else {
                return refuse("Bad arguments for SORTBY: " + quoted_word(key) + " must begin with @");
            }
        }
        if (const uint64_t max = take(words_, "MAX") ? number("MAX") : 0; max != 0) sort.count = max;
    }

    void limit() {
        SortClause& sort = sort_clause();
        sort.offset = number("LIMIT");
        sort.count = number("LIMIT");
        if (sort.offset != 0 && sort.count == 0u) refuse("The offset of LIMIT must be 0 if its count is 0");
    }

    void with_cursor() {
        CursorTable::Options& cursor = request_.cursor.emplace();
        while (true) {
            if (take(words_, "COUNT")) {
                cursor.count = number("COUNT");
            } else if (take(words_, "MAXIDLE")) {
                cursor.idle_ms = number("MAXIDLE");
            } else {
                return;
            }
        }
    }

    void format() {
        const std::string_view name = word(words_, "FORMAT");
        if (!word_is(name, "STRING")) refuse("FORMAT " + quoted_word(name) + " is not supported");
    }

    std::string_view word(Words& words, std::string_view keyword) {
        if (words.empty()) {
            refuse("Bad arguments for " + std::string(keyword) + ": expected an argument");
            return {};
        }
        return std::exchange(words, words.subspan(1))[0];
    }

    /// It is below 2^63, so the sum of two can't overflow.
    uint64_t number(std::string_view keyword) {
        const int64_t value = parse_digits<int64_t>(word(words_, keyword)).value_or(-1);
        if (value >= 0) return static_cast<uint64_t>(value);
        refuse("Bad arguments for " + std::string(keyword) + ": expected a number that is not negative");
        return 0;
    }

    Words counted_words(std::string_view keyword) {
        const uint64_t count = number(keyword);
        if (count <= words_.size()) return std::exchange(words_, words_.subspan(count)).first(count);
        refuse("Bad arguments for " + std::string(keyword) + ": fewer than their count");
        return {};
    }

    void refuse_more(const std::string& things, size_t most) {
        refuse("An aggregation may have at most " + std::to_string(most) + " " + things);
    }
    void refuse(const std::string& reason) { stop({ErrorKind::invalid, "ERR " + reason}); }
    void stop(const Error& error) {
        if (!error_) error_ = error;
        words_ = {};
    }

    Words words_;
    Request request_;
    std::optional<size_t> sort_place_;  // among the clauses, since the last GROUPBY
    std::optional<Error> error_;
};

}  // namespace request_cc
}  // namespace

Result<Request> parse_request(std::span<const std::string_view> words) {
    return request_cc::Parser(words).parse();
}

}  // namespace torc::aggregate
