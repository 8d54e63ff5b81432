#include "repl/collection/element_total.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <tuple>
#include <utility>

#include "base/mutant.h"
#include "repl/versions/decimal.h"

namespace torc {
namespace {

/// A field's value is text.
struct FieldNumber {
    static std::optional<Decimal> read(const Element& element) { return parse_decimal(element.value); }
    static bool add(Decimal& to, const Decimal& amount) { return add_decimal(to, amount); }
    static bool subtract(Decimal& from, const Decimal& amount) { return subtract_decimal(from, amount); }
    static void write(Element& element, const Decimal& number, Texts& texts) {
        append_decimal(texts.emplace_front(), number);
        element.value = texts.front();
    }
};

struct MemberScore {
    static std::optional<double> read(const Element& element) {
        return std::bit_cast<double>(element.number);
    }
    static bool add(double& to, double amount) { return !std::isnan(to += amount); }
    static bool subtract(double& from, double amount) { return !std::isnan(from -= amount); }
    static void write(Element& element, double number, Texts& /*texts*/) {
        element.number = std::bit_cast<uint64_t>(number);
    }
};

template <class Number>
std::optional<Element> add_up_numbers(std::span<const Atom> parts, Texts& texts) {
    auto sum = Number::read(parts.front().element);
    for (const Atom& part : parts.subspan(1)) {
        const auto amount = Number::read(part.element);
        if (!sum || !amount || !Number::add(*sum, *amount)) return std::nullopt;
    }
    if (!sum) return std::nullopt;
    Element total = parts.front().element;
    Number::write(total, *sum, texts);
    return total;
}

/// Returns the amount that the other parts lack to reach `now`.
template <class Number>
std::optional<Element> missing_amount(std::span<const Atom> others, const Element& now, Texts& texts) {
    auto amount = Number::read(now);
    const auto sum = add_up_numbers<Number>(others, texts);
    const auto known = sum ? Number::read(*sum) : std::nullopt;
    if (!amount || !known || !Number::subtract(*amount, *known)) return std::nullopt;
    Element missing{now.name, {}, static_cast<uint64_t>(kNoExpiry)};
    Number::write(missing, *amount, texts);
    return missing;
}

/// `parts`: as add_up() takes them.
std::vector<Atom> raise_own_part(ValueType type, Increment increment, std::vector<Atom> parts,
                                 const Element& now, const Dot& dot, Texts& texts) {
    const auto is_own = [&](const Atom& part) { return same_entry(part.dot, dot); };
    const auto own = std::ranges::find_if(parts, is_own);
    Atom raised{now, dot, 0, Atom::Role::added};
    if (own != parts.end()) {
        raised.role = own->role;
        raised.origin = origin_after(*own, increment);
        parts.erase(own);
    }
    if (parts.empty()) return {raised};
    const auto amount = type == ValueType::zset ? missing_amount<MemberScore>(parts, now, texts)
                                                : missing_amount<FieldNumber>(parts, now, texts);
    if (!amount) return {{now, dot}};
    raised.element = *amount;
    if (raised.role == Atom::Role::stored) {
        raised.element.number = type == ValueType::zset ? raised.element.number : now.number;
        parts.insert(parts.begin(), raised);
    } else {
        parts.push_back(raised);
    }
    if (add_up(type, parts, texts) != now) return {{now, dot}};
    return parts;
}

}  // namespace

std::optional<Element> add_up(ValueType type, std::span<const Atom> parts, Texts& texts) {
    return type == ValueType::zset ? add_up_numbers<MemberScore>(parts, texts)
                                   : add_up_numbers<FieldNumber>(parts, texts);
}

void count_increment(ValueType type, Increment increment, std::vector<Atom> before, Atom& shown,
                     std::vector<Atom>& beside, Texts& texts) {
    std::erase_if(before, [](const Atom& atom) { return !is_part(atom); });
    std::ranges::sort(before, {}, [](const Atom& atom) {
        return std::tie(atom.role, atom.dot.stamp, atom.dot.actor, atom.dot.birth);
    });
    const std::vector<Atom> parts =
        raise_own_part(type, increment, std::move(before), shown.element, shown.dot, texts);
    if (parts.size() == 1) {
        shown = parts.front();
        return;
    }
    shown.role = Atom::Role::total;
    beside.insert(beside.end(), parts.begin(), parts.end());
}

bool was_removed_before_increment(const Atom& atom, bool seen_origin, std::span<const Atom> others) {
    return seen_origin && !mutant("removed-total-returns") &&
           std::ranges::none_of(others, [&atom](const Atom& other) { return are_versions(atom, other); });
}

}  // namespace torc
