#include "repl/collection/element_total.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <tuple>
#include <utility>

#include "base/bytes/coding.h"
#include "base/mutant.h"
#include "repl/collection/collection_parts.h"
#include "repl/collection/field_expiry.h"
#include "repl/versions/decimal.h"

namespace torc {
namespace {

/// A field's value is text.
struct FieldNumber {
    static std::optional<Decimal> read(const Element& element) { return parse_rounded(element.value); }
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
    static bool subtract(double& from, double amount) {
        const bool was_finite = std::isfinite(from);
        from -= amount;
        return was_finite ? std::isfinite(from) : !std::isnan(from);
    }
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

bool is_beaten(const Atom& atom) {
    return atom.role == Atom::Role::beaten;
}

uint64_t sum_of_all(std::span<const Atom> atoms) {
    uint64_t sum = 0;
    for (const Atom& atom : atoms) sum ^= sum_of(atom);
    return sum;
}

/// The score that the last writer computed, if it differs from the sum and no part has changed since.
std::optional<uint64_t> exact_score(std::span<const Atom> parts) {
    for (const Atom& part : parts) {
        const std::string_view note = part.element.value;
        if (note.size() == 2 * sizeof(uint64_t) &&
            load_le<uint64_t>(note.data()) == (sum_of_all(parts) ^ sum_of(part)))
            return load_le<uint64_t>(&note[sizeof(uint64_t)]);
    }
    return std::nullopt;
}

void note_exact_score(std::span<const Atom> parts, Atom& own, uint64_t score, Texts& texts) {
    std::string& note = texts.emplace_front();
    append_le(note, sum_of_all(parts) ^ sum_of(own));
    append_le(note, score);
    own.element.value = note;
}

/// Sorts the parts as add_up() takes them.
void sort_parts(std::span<Atom> parts) {
    std::ranges::sort(parts, {}, [](const Atom& atom) {
        return std::tie(atom.role, atom.dot.stamp, atom.dot.actor, atom.dot.birth);
    });
}

/// Returns the parts after the increment, or nothing if no parts give `now`.
std::optional<std::vector<Atom>> raise_own_part(ValueType type, Intent intent, std::vector<Atom> parts,
                                                std::span<const Atom> expiries, const Atom& shown,
                                                Texts& texts) {
    const Element& now = shown.element;
    const Dot& dot = shown.dot;
    const auto is_own = [&dot](const Atom& part) { return same_entry(part.dot, dot); };
    Atom raised{now, dot, 0, Atom::Role::added};
    if (const auto own = std::ranges::find_if(parts, is_own); own != parts.end()) {
        raised.role = own->role;
        raised.origin = origin_after(*own, intent);
        parts.erase(own);
    }
    if (parts.empty()) return std::vector{raised};
    sort_parts(parts);
    const bool is_score = type == ValueType::zset;
    // An older member adds nothing to a value such as 1e-05.
    if (!is_score && intent != Intent::increment && !parse_decimal(parts.front().element.value))
        return std::nullopt;
    const auto amount = is_score ? missing_amount<MemberScore>(parts, now, texts)
                                 : missing_amount<FieldNumber>(parts, now, texts);
    if (!amount) return std::nullopt;
    raised.element = *amount;
    if (!is_score && raised.role == Atom::Role::stored) raised.element.number = now.number;
    parts.push_back(raised);
    sort_parts(parts);
    auto total = add_up(type, parts, texts);
    if (!total) return std::nullopt;
    if (!is_score) total->number = shown_field_expiry(parts, expiries);
    if (*total == now) return parts;
    if (!is_score || intent != Intent::increment || mutant("rounded-total-stored")) return std::nullopt;
    note_exact_score(parts, *std::ranges::find_if(parts, is_own), now.number, texts);
    return parts;
}

}  // namespace

std::optional<Element> add_up(ValueType type, std::span<const Atom> parts, Texts& texts) {
    if (type != ValueType::zset) return add_up_numbers<FieldNumber>(parts, texts);
    auto total = add_up_numbers<MemberScore>(parts, texts);
    if (total) *total = {total->name, {}, exact_score(parts).value_or(total->number)};
    return total;
}

void count_increment(ValueType type, Intent intent, std::vector<Atom> before, Atom& shown,
                     std::vector<Atom>& beside, Texts& texts) {
    // An expiry names the parts by their origins, so these must stay.
    if (std::ranges::any_of(before, is_expiry)) intent = Intent::increment;
    if (intent == Intent::increment && !before.empty() &&
        has_expired_before_increment(type, before.front().element, shown.element))
        before.clear();
    std::vector<Atom> expiries;
    std::ranges::copy_if(before, std::back_inserter(expiries), is_expiry);
    // Beaten values stay. Another copy may show one of them, and the two would each remove the other's value.
    std::vector<Atom> beaten;
    if (intent == Intent::increment) std::ranges::copy_if(before, std::back_inserter(beaten), is_beaten);
    std::erase_if(before, [](const Atom& atom) { return !is_part(atom); });
    const auto parts = raise_own_part(type, intent, std::move(before), expiries, shown, texts);
    if (!parts) return;
    if (parts->size() == 1) {
        shown = parts->front();
    } else {
        shown.role = Atom::Role::total;
        beside.insert(beside.end(), parts->begin(), parts->end());
    }
    for (const auto* kept : {&beaten, &expiries}) beside.insert(beside.end(), kept->begin(), kept->end());
}

bool fold_parts(Atom& total, std::vector<Atom>& beside, const Dot& dot, const FoldTests& tests) {
    const auto is_own = [&dot](const Atom& atom) { return is_part(atom) && same_entry(atom.dot, dot); };
    const auto may_go = [&](const Atom& atom) {
        return is_expiry(atom) ? tests.is_everywhere(atom.dot) : is_own(atom) || tests.may_retire(atom.dot);
    };
    const auto own = std::ranges::find_if(beside, is_own);
    if (own == beside.end() || !tests.is_everywhere(origin_of(*own)) || !std::ranges::all_of(beside, may_go))
        return false;
    total = {total.element, dot, 0, Atom::Role::stored,
             mutant("fold-undoes-removal") ? 0 : origin_of(*own).stamp};
    beside.clear();
    return true;
}

bool was_removed_before_increment(const Atom& atom, bool seen_origin, std::span<const Atom> others) {
    return seen_origin && !mutant("removed-total-returns") &&
           std::ranges::none_of(others, [&atom](const Atom& other) { return are_versions(atom, other); });
}

}  // namespace torc
