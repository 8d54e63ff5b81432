#include "search/replies/search_request.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/text/ascii.h"
#include "search/query/query_parser.h"
#include "search/schema/option_words.h"

namespace torc {
namespace {
namespace search_request_cc {

using Words = std::span<const std::string_view>;

constexpr std::string_view kUnsupportedOptions[] = {
    "HIGHLIGHT", "SUMMARIZE", "EXPLAINSCORE", "PAYLOAD", "WITHPAYLOADS", "EXPANDER", "BM25STD_TANH_FACTOR"};

/// FILTER or GEOFILTER.
struct Filter {
    std::string_view field;
    std::vector<std::string_view> values;
};

/// The options whose meaning depends on the query string.
struct Pending {
    QueryOptions options;
    std::optional<Words> returned;
    std::optional<std::string_view> sort_name;
    bool is_descending = false;
    std::vector<Filter> filters;
};

void take_limit(OptionWords& words, SearchRequest& request) {
    request.offset = words.take_count(0, INT64_MAX);
    request.count = words.take_count(0, INT64_MAX);
    if (request.offset + request.count > kMaxSearchResults)
        words.refuse("ERR LIMIT exceeds maximum of " + std::to_string(kMaxSearchResults));
}

void take_sort(OptionWords& words, Pending& pending) {
    if (pending.sort_name) return words.refuse("ERR Multiple SORTBY steps are not allowed");
    pending.sort_name = words.take();
    pending.is_descending = words.accept("DESC");
    if (!pending.is_descending) words.accept("ASC");
}

void take_filter(OptionWords& words, size_t value_count, Pending& pending) {
    if (pending.filters.size() == kMaxSearchFilters)
        return words.refuse("ERR A search may have at most " + std::to_string(kMaxSearchFilters) +
                            " filters");
    Filter& filter = pending.filters.emplace_back(words.take());
    for (size_t i = 0; i < value_count; ++i) filter.values.push_back(words.take());
}

void refuse_option(OptionWords& words) {
    const std::string_view word = words.peek();
    for (const std::string_view option : kUnsupportedOptions)
        if (word_is(word, option)) return words.refuse_unsupported(option);
    words.refuse("ERR Unknown argument `" + word_for_error(word) + "`");
}

void take_option(OptionWords& words, SearchRequest& request, Pending& pending) {
    if (words.accept("LIMIT")) {
        take_limit(words, request);
    } else if (words.accept("SORTBY")) {
        take_sort(words, pending);
    } else if (words.accept("RETURN")) {
        pending.returned = words.take_list(kMaxReturnWords);
    } else if (words.accept("NOCONTENT")) {
        request.shows_content = false;
    } else if (words.accept("WITHSCORES")) {
        request.shows_scores = true;
    } else if (words.accept("WITHSORTKEYS")) {
        request.shows_sort_keys = true;
    } else if (words.accept("INKEYS")) {
        request.keys = words.take_list(kMaxInKeys);
    } else if (words.accept("FILTER")) {
        take_filter(words, 2, pending);
    } else if (words.accept("GEOFILTER")) {
        take_filter(words, 4, pending);
    } else if (words.accept("FORMAT")) {
        if (const std::string_view format = words.take(); !word_is(format, "STRING"))
            words.refuse_unsupported("FORMAT " + word_for_error(format));
    } else if (!words.accept("WITHCOUNT") && !words.accept("WITHOUTCOUNT")) {
        // The total is always exact, which satisfies both.
        refuse_option(words);
    }
}

/// A filter is the clause `@field:[values]`, with its values as parameters.
Result<ParsedQuery> parse_filter(const IndexDefinition& definition, const Filter& filter) {
    constexpr std::string_view kNames[] = {"a", "b", "c", "d"};
    if (definition.field(filter.field) == nullptr)
        return fail(ErrorKind::invalid, "ERR Unknown field `" + word_for_error(filter.field) + "`");
    QueryOptions options;
    options.dialect = 2;
    std::string text = "@";
    for (const char c : filter.field) {
        const bool is_letter = lower_case(c) >= 'a' && lower_case(c) <= 'z';
        if (!is_letter && !is_decimal_digit(c) && c != '_' && static_cast<uint8_t>(c) < 0x80) text += '\\';
        text += c;
    }
    text += ":[";
    for (size_t i = 0; i < filter.values.size(); ++i) {
        const bool is_open = filter.values[i].starts_with('(');
        text.append(is_open ? " ($" : " $").append(kNames[i]);
        options.parameters[kNames[i]] = filter.values[i].substr(is_open ? 1 : 0);
    }
    return parse_query_string(definition, text + "]", options);
}

Result<void> add_filters(const IndexDefinition& definition, std::span<const Filter> filters,
                         ParsedQuery& query) {
    if (filters.empty()) return {};
    QueryNode all{.kind = QueryNode::Kind::all_of};
    all.children.push_back(std::move(query.filter));
    for (const Filter& filter : filters) {
        Result<ParsedQuery> clause = parse_filter(definition, filter);
        if (!clause) return fail(clause.error());
        all.children.push_back(std::move(clause->filter));
    }
    query.filter = std::move(all);
    return {};
}

/// Resolves the names behind SORTBY and RETURN.
class Names {
  public:
    Names(const IndexDefinition& definition, SearchRequest& request)
        : definition_(definition), request_(request), clauses_(vector_clauses_of(request.query)) {}

    Result<void> sort_by(std::string_view name, bool is_descending) {
        if (name.starts_with('@') && definition_.field(name) == nullptr) name.remove_prefix(1);
        request_.has_sort_key = true;
        if (const std::optional<size_t> clause = clause_named(name)) {
            request_.order = {HitOrder::By::distance, is_descending, *clause};
            return {};
        }
        if (definition_.field(name) == nullptr)
            return fail(ErrorKind::invalid,
                        "Property `" + word_for_error(name) + "` not loaded nor in schema");
        Result<FieldSource> source = field_source(definition_, name);
        if (!source) return fail(source.error());
        request_.order = {HitOrder::By::field, is_descending, 0, {std::move(*source)}};
        return {};
    }

    Result<void> return_listed(Words words) {
        for (size_t i = 0; i < words.size(); ++i) {
            const std::string_view name = words[i];
            if (i + 1 < words.size() && word_is(words[i + 1], "AS")) i += 2;
            if (i == words.size())
                return fail(ErrorKind::invalid, "ERR RETURN path AS name - must be accompanied with NAME");
            if (Result<void> added = add(name, words[i]); !added) return added;
        }
        return {};
    }

    /// As in Redis, the distances and the sort field come before the document.
    Result<void> return_all() {
        request_.returns_all = true;
        std::vector<std::string_view> names;
        for (const VectorClause* clause : clauses_)
            if (!clause->distance_name.empty()) names.push_back(clause->distance_name);
        if (request_.order.by == HitOrder::By::field) names.push_back(request_.order.field.source.spec->name);
        if (definition_.is_on_json) names.emplace_back("$");
        for (const std::string_view name : names)
            if (Result<void> added = add(name, name); !added) return added;
        return {};
    }

  private:
    std::optional<size_t> clause_named(std::string_view name) const {
        const auto found = std::ranges::find(clauses_, name, &VectorClause::distance_name);
        if (name.empty() || found == clauses_.end()) return std::nullopt;
        return static_cast<size_t>(found - clauses_.begin());
    }

    Result<void> add(std::string_view name, std::string_view shown_as) {
        if (!shown_.insert(shown_as).second) return {};
        ReturnedField& field = request_.returned.emplace_back(std::string(shown_as));
        if (const std::optional<size_t> clause = clause_named(name)) {
            field.kind = ReturnedField::Kind::distance;
            field.clause = *clause;
        } else if (name == "__key") {
            field.kind = ReturnedField::Kind::key;
        } else if (Result<FieldSource> source = field_source(definition_, name)) {
            field.source = std::move(*source);
        } else {
            return fail(source.error());
        }
        return {};
    }

    const IndexDefinition& definition_;
    SearchRequest& request_;
    const std::vector<const VectorClause*> clauses_;
    std::set<std::string_view> shown_;
};

Result<void> resolve_names(const IndexDefinition& definition, const Pending& pending,
                           SearchRequest& request) {
    Names names(definition, request);
    if (request.query.nearest) request.order = {HitOrder::By::distance, false};
    if (pending.sort_name) {
        if (Result<void> sorted = names.sort_by(*pending.sort_name, pending.is_descending); !sorted)
            return sorted;
    }
    if (pending.returned && pending.returned->empty()) request.shows_content = false;
    if (!request.shows_content) return {};
    return pending.returned ? names.return_listed(*pending.returned) : names.return_all();
}

}  // namespace search_request_cc
}  // namespace

Result<SearchRequest> parse_search_request(const IndexDefinition& definition,
                                           std::span<const std::string_view> words) {
    using namespace search_request_cc;
    if (words.empty())
        return fail(ErrorKind::invalid, "ERR wrong number of arguments for 'ft.search' command");
    SearchRequest request;
    Pending pending;
    for (Words rest = words.subspan(1); !rest.empty();) {
        const Result<bool> is_shared = pending.options.consume(rest);
        if (!is_shared) return fail(is_shared.error());
        if (*is_shared) continue;
        OptionWords option(rest);
        take_option(option, request, pending);
        if (const Result<void> taken = option.result(); !taken) return fail(taken.error());
        rest = option.rest();
    }
    request.scorer = pending.options.scorer;
    request.timeout_ms = pending.options.timeout_ms;

    Result<ParsedQuery> query = parse_query_string(definition, words[0], pending.options);
    if (!query) return fail(query.error());
    request.query = std::move(*query);
    if (const Result<void> added = add_filters(definition, pending.filters, request.query); !added)
        return fail(added.error());
    if (const Result<void> named = resolve_names(definition, pending, request); !named)
        return fail(named.error());
    return request;
}

}  // namespace torc
