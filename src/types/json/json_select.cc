#include "types/json/json_select.h"

#include <re2/re2.h>

#include <algorithm>
#include <compare>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <utility>

#include "types/json/json_number.h"

namespace torc {
namespace {
namespace json_select_cc {

using Selectors = std::span<const JsonSelector>;
using Kind = JsonSelector::Kind;
using Test = JsonFilter::Test;

/// A match takes memory, so it costs more than a visit.
constexpr uint64_t kStepsPerMatch = 16;

/// An index below zero counts from the end, and stops at the first element.
size_t from_start(int64_t index, JsonDocument& document, JsonItem array) {
    if (index >= 0) return static_cast<size_t>(index);
    return static_cast<size_t>(std::max<int64_t>(0, index + static_cast<int64_t>(document.size_of(array))));
}

/// Evaluates the filters of one path.
class Filters {
  public:
    explicit Filters(JsonDocument& document) : document_(document) {}

    bool accepts(const JsonFilter& filter, JsonItem current);

  private:
    std::optional<JsonItem> value_of(const JsonOperand& operand, JsonItem current);
    std::partial_ordering compare(JsonItem a, JsonItem b);
    bool matches(JsonItem text, JsonItem pattern);

    JsonDocument& document_;
    std::vector<std::unique_ptr<RE2>> expressions_;  // the latest ones
};

/// Applies selectors to a value. Its methods return false once enough values are found.
class Selection {
  public:
    Selection(JsonDocument& document, Filters& filters) : document_(document), filters_(filters) {}

    std::vector<JsonItem> items(JsonItem from, Selectors selectors, size_t most) && {
        most_ = most;
        select(from, selectors, 0);
        return std::move(items_);
    }
    std::vector<JsonMatch> matches(Selectors selectors) && {
        wants_locations_ = true;
        select(document_.root(), selectors, 0);
        return std::move(matches_);
    }

  private:
    struct Step {
        std::string_view name;
        size_t index;
    };

    bool select(JsonItem item, Selectors selectors, size_t depth) {
        check_stored_json_depth(depth);
        if (selectors.empty()) return found(item);
        if (!apply(item, selectors, depth)) return false;
        if (!selectors.front().descends) return true;
        for (JsonChildren children(document_, item); children.next();)
            if (!enter(children, selectors, depth)) return false;
        return true;
    }

    bool found(JsonItem item) {
        document_.budget().spend(kStepsPerMatch + trail_.size());
        if (!wants_locations_) {
            items_.push_back(item);
            return items_.size() < most_;
        }
        JsonLocation& location = matches_.emplace_back(JsonMatch{item, {}}).location;
        location.reserve(trail_.size());
        for (const Step& step : trail_) location.push_back({std::string(step.name), step.index});
        return true;
    }

    bool enter(JsonItem child, Step step, Selectors selectors, size_t depth) {
        if (wants_locations_) trail_.push_back(step);
        const bool goes_on = select(child, selectors, depth + 1);
        if (wants_locations_) trail_.pop_back();
        return goes_on;
    }
    bool enter(const JsonChildren& at, Selectors selectors, size_t depth) {
        return enter(at.item(), {at.name(), at.name().empty() ? at.index() : 0}, selectors, depth);
    }

    /// Applies the first selector to the item alone, and the others to what it selects.
    bool apply(JsonItem item, Selectors selectors, size_t depth) {
        const JsonSelector& selector = selectors.front();
        const Selectors rest = selectors.subspan(1);
        const JsonKind kind = json_kind(item);
        if (!is_json_container(kind))
            return selector.kind != Kind::filter || !filters_.accepts(selector.filter[0], item) ||
                   select(item, rest, depth);
        if (selector.kind == Kind::names)
            return kind != JsonKind::object || by_names(item, selector, rest, depth);
        if (selector.kind == Kind::indexes)
            return kind != JsonKind::array || by_indexes(item, selector, rest, depth);
        if (selector.kind == Kind::slice)
            return kind != JsonKind::array || by_slice(item, selector, rest, depth);
        for (JsonChildren children(document_, item); children.next();) {
            const bool is_selected =
                selector.kind == Kind::all || filters_.accepts(selector.filter[0], children.item());
            if (is_selected && !enter(children, rest, depth)) return false;
        }
        return true;
    }

    bool by_names(JsonItem object, const JsonSelector& selector, Selectors rest, size_t depth) {
        return std::ranges::all_of(selector.names, [&](const std::string& name) {
            document_.budget().spend_on_scan(name.size());
            const auto member = document_.member(object, name);
            return !member || enter(*member, {name, 0}, rest, depth);
        });
    }

    bool by_indexes(JsonItem array, const JsonSelector& selector, Selectors rest, size_t depth) {
        return std::ranges::all_of(selector.numbers, [&](int64_t number) {
            const size_t index = from_start(number, document_, array);
            const auto element = document_.element(array, index);
            return !element || enter(*element, {{}, index}, rest, depth);
        });
    }

    bool by_slice(JsonItem array, const JsonSelector& selector, Selectors rest, size_t depth) {
        const size_t first = from_start(selector.numbers[0], document_, array);
        const size_t end = from_start(selector.numbers[1], document_, array);
        const auto step = static_cast<size_t>(selector.numbers[2]);
        for (JsonChildren elements(document_, array, first); elements.next() && elements.index() < end;)
            if ((elements.index() - first) % step == 0 && !enter(elements, rest, depth)) return false;
        return true;
    }

    JsonDocument& document_;
    Filters& filters_;
    bool wants_locations_ = false;
    size_t most_ = SIZE_MAX;
    std::vector<Step> trail_;
    std::vector<JsonItem> items_;
    std::vector<JsonMatch> matches_;
};

std::optional<JsonItem> Filters::value_of(const JsonOperand& operand, JsonItem current) {
    if (operand.kind == JsonOperand::Kind::literal) return operand.literal;
    const JsonItem from = operand.kind == JsonOperand::Kind::from_root ? document_.root() : current;
    if (operand.selectors.empty()) return from;
    const std::vector<JsonItem> items = Selection(document_, *this).items(from, operand.selectors, 2);
    return items.size() == 1 ? std::optional(items[0]) : std::nullopt;
}

std::partial_ordering Filters::compare(JsonItem a, JsonItem b) {
    const JsonKind kind = json_kind(a);
    if (is_json_number(kind) && is_json_number(json_kind(b)))
        return compare_json_numbers(read_json_number(a), read_json_number(b));
    if (kind != json_kind(b) || is_json_container(kind)) return std::partial_ordering::unordered;
    if (kind != JsonKind::string) return a <=> b;  // "false" comes before "true"
    std::string a_scratch, b_scratch;
    return document_.bytes_of(a, a_scratch) <=> document_.bytes_of(b, b_scratch);
}

bool Filters::matches(JsonItem text, JsonItem pattern) {
    constexpr size_t kMostKept = 8;
    constexpr uint64_t kStepsPerInstruction = 16;
    if (json_kind(text) != JsonKind::string || json_kind(pattern) != JsonKind::string) return false;
    std::string scratch;
    const std::string source(document_.bytes_of(pattern, scratch));
    auto known =
        std::ranges::find_if(expressions_, [&](const auto& one) { return one->pattern() == source; });
    if (known == expressions_.end()) {
        if (expressions_.size() == kMostKept) expressions_.pop_back();
        known = expressions_.insert(expressions_.begin(), std::make_unique<RE2>(source, RE2::Quiet));
        const auto instructions = static_cast<uint64_t>(std::max((*known)->ProgramSize(), 0));
        document_.budget().spend(source.size() + instructions * kStepsPerInstruction);
    }
    const std::string_view bytes = document_.bytes_of(text, scratch);
    return (*known)->ok() && RE2::PartialMatch({bytes.data(), bytes.size()}, **known);
}

bool Filters::accepts(const JsonFilter& filter, JsonItem current) {
    const auto accepts_part = [&](const JsonFilter& part) { return accepts(part, current); };
    if (filter.test == Test::any_part) return std::ranges::any_of(filter.parts, accepts_part);
    if (filter.test == Test::all_parts) return std::ranges::all_of(filter.parts, accepts_part);
    const auto scope = document_.views();
    document_.budget().spend(1);
    const auto left = value_of(filter.left, current);
    if (filter.test == Test::exists) return left.has_value();
    const auto right = value_of(filter.right, current);
    if (!left || !right) return filter.test == Test::unequal;
    document_.budget().spend_on_scan(left->size() + right->size());
    switch (filter.test) {
        case Test::less:
            return std::is_lt(compare(*left, *right));
        case Test::at_most:
            return std::is_lteq(compare(*left, *right));
        case Test::greater:
            return std::is_gt(compare(*left, *right));
        case Test::at_least:
            return std::is_gteq(compare(*left, *right));
        case Test::matches:
            return matches(*left, *right);
        default:
            return json_equal(document_, *left, *right, JsonEquality::by_value) ==
                   (filter.test == Test::equal);
    }
}

}  // namespace json_select_cc
}  // namespace

std::vector<JsonItem> select_json(JsonDocument& document, std::span<const JsonSelector> selectors,
                                  size_t most) {
    json_select_cc::Filters filters(document);
    return json_select_cc::Selection(document, filters).items(document.root(), selectors, most);
}

std::vector<JsonMatch> locate_json(JsonDocument& document, std::span<const JsonSelector> selectors) {
    json_select_cc::Filters filters(document);
    return json_select_cc::Selection(document, filters).matches(selectors);
}

void keep_outermost(std::vector<JsonMatch>& matches) {
    std::ranges::sort(matches, [](const JsonMatch& a, const JsonMatch& b) {
        return std::ranges::lexicographical_compare(
            a.location, b.location, [](const JsonStep& x, const JsonStep& y) {
                return std::tie(x.name, y.index) < std::tie(y.name, x.index);
            });
    });
    size_t kept = 0;
    for (size_t i = 0; i < matches.size(); ++i) {
        if (kept != 0) {
            const JsonLocation& outer = matches[kept - 1].location;
            if (std::ranges::mismatch(outer, matches[i].location).in1 == outer.end()) continue;
        }
        std::swap(matches[kept++], matches[i]);
    }
    matches.resize(kept);
}

bool json_equal(JsonDocument& document, JsonItem a, JsonItem b, JsonEquality equality, size_t depth) {
    check_stored_json_depth(depth);
    if (a == b) return true;
    const JsonKind kind = json_kind(a), other_kind = json_kind(b);
    if (is_json_number(kind) && is_json_number(other_kind)) {
        if (kind == other_kind ? kind == JsonKind::integer : equality == JsonEquality::by_kind) return false;
        return std::is_eq(compare_json_numbers(read_json_number(a), read_json_number(b)));
    }
    if (kind != other_kind || kind == JsonKind::null || kind == JsonKind::boolean) return false;
    if (kind == JsonKind::string && !is_json_reference(a) && !is_json_reference(b)) return false;
    if (document.size_of(a) != document.size_of(b)) return false;
    const auto scope = document.views();
    if (kind == JsonKind::string) {
        std::string a_scratch, b_scratch;
        return document.bytes_of(a, a_scratch) == document.bytes_of(b, b_scratch);
    }
    for (JsonChildren mine(document, a), theirs(document, b); mine.next() && theirs.next();) {
        const auto other = mine.name() == theirs.name() ? theirs.item() : document.member(b, mine.name());
        if (!other || !json_equal(document, mine.item(), *other, equality, depth + 1)) return false;
    }
    return true;
}

}  // namespace torc
