#include "types/json/json_select.h"

#include <algorithm>
#include <compare>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "types/json/json_number.h"
#include "types/json/json_regex.h"

namespace torc {
namespace {
namespace json_select_cc {

using Selectors = std::span<const JsonSelector>;
using Kind = JsonSelector::Kind;
using Test = JsonFilter::Test;

constexpr uint64_t kStepsPerCondition = 3;

template <class Found>
class ItemVisitor final : public JsonVisitor {
  public:
    explicit ItemVisitor(Found found) : found_(found) {}
    bool found(JsonItem item) override { return found_(item); }

  private:
    Found found_;
};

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
    /// The view may be of `scratch`.
    std::optional<JsonItem> value_of(const JsonOperand& operand, JsonItem current, std::string& scratch);
    std::partial_ordering compare(JsonItem a, JsonItem b);
    bool matches(JsonItem text, JsonItem pattern);

    JsonDocument& document_;
    std::vector<std::unique_ptr<JsonRegex>> expressions_;  // the first ones, and the latest
};

/// Applies selectors to a value. Its methods return false once enough values are found.
class Selection {
  public:
    Selection(JsonDocument& document, Filters& filters, JsonVisitor& visitor)
        : document_(document), filters_(filters), visitor_(visitor) {}

    bool select(JsonItem item, Selectors selectors, size_t depth) {
        check_stored_json_depth(depth);
        const auto scope = document_.views();
        if (selectors.empty()) return visitor_.found(item);
        if (!apply(item, selectors, depth)) return false;
        if (!selectors.front().descends) return true;
        for (JsonChildren children(document_, item); children.next();)
            if (!enter(children, selectors, depth)) return false;
        return true;
    }

  private:
    struct Step {
        std::string_view name;
        size_t index;
    };

    bool enter(JsonItem child, Step step, Selectors selectors, size_t depth) {
        visitor_.enter(step.name, step.index);
        const bool goes_on = select(child, selectors, depth + 1);
        visitor_.leave();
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
            const auto scope = document_.views();
            const auto member = document_.member(object, name);
            return !member || enter(*member, {name, 0}, rest, depth);
        });
    }

    bool by_indexes(JsonItem array, const JsonSelector& selector, Selectors rest, size_t depth) {
        return std::ranges::all_of(selector.numbers, [&](int64_t number) {
            const auto scope = document_.views();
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
    JsonVisitor& visitor_;
};

std::optional<JsonItem> Filters::value_of(const JsonOperand& operand, JsonItem current,
                                          std::string& scratch) {
    if (operand.kind == JsonOperand::Kind::literal) return operand.literal;
    const JsonItem from = operand.kind == JsonOperand::Kind::from_root ? document_.root() : current;
    if (operand.selectors.empty()) return from;
    size_t count = 0;
    ItemVisitor visitor([&](JsonItem item) {
        scratch = item;
        return ++count == 1;
    });
    Selection(document_, *this, visitor).select(from, operand.selectors, 0);
    return count == 1 ? std::optional<JsonItem>(scratch) : std::nullopt;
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
    constexpr size_t kMaxKept = 16;
    if (json_kind(text) != JsonKind::string || json_kind(pattern) != JsonKind::string) return false;
    std::string scratch;
    const std::string_view source = document_.bytes_of(pattern, scratch);
    auto known =
        std::ranges::find_if(expressions_, [&](const auto& one) { return one->pattern() == source; });
    if (known == expressions_.end()) {
        if (expressions_.size() == kMaxKept) expressions_.pop_back();
        known =
            expressions_.insert(expressions_.end(), std::make_unique<JsonRegex>(source, document_.budget()));
    }
    return (*known)->is_found_in(document_.bytes_of(text, scratch));
}

bool Filters::accepts(const JsonFilter& filter, JsonItem current) {
    document_.budget().spend(1);
    const auto accepts_part = [&](const JsonFilter& part) { return accepts(part, current); };
    if (filter.test == Test::any_part) return std::ranges::any_of(filter.parts, accepts_part);
    if (filter.test == Test::all_parts) return std::ranges::all_of(filter.parts, accepts_part);
    const auto scope = document_.views();
    document_.budget().spend(kStepsPerCondition);
    std::string left_scratch, right_scratch;
    const auto left = value_of(filter.left, current, left_scratch);
    if (filter.test == Test::exists) return left.has_value();
    const auto right = value_of(filter.right, current, right_scratch);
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

void select_json(JsonDocument& document, std::span<const JsonSelector> selectors, JsonVisitor& visitor) {
    json_select_cc::Filters filters(document);
    json_select_cc::Selection(document, filters, visitor).select(document.root(), selectors, 0);
}

size_t select_json(JsonDocument& document, std::span<const JsonSelector> selectors,
                   const std::function<bool(JsonItem)>& visit) {
    size_t count = 0;
    json_select_cc::ItemVisitor visitor([&](JsonItem item) {
        document.budget().spend_on_match();
        ++count;
        return visit(item);
    });
    select_json(document, selectors, visitor);
    return count;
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
