#include "repl/collection/atom_choice.h"

#include <unordered_map>
#include <utility>

#include "repl/collection/cell_value.h"
#include "repl/collection/collection_parts.h"
#include "repl/collection/field_expiry.h"
#include "repl/collection/racing_groups.h"

namespace torc {
namespace {

/// Sorts the atoms into the record's order.
std::vector<Atom> as_in_record(ValueType type, std::string_view record, std::vector<Atom> atoms) {
    const Elements elements(type, record);
    std::unordered_map<std::string_view, const Atom*> by_name;
    for (const Atom& atom : atoms) by_name.emplace(atom.element.name, &atom);
    std::vector<Atom> ordered;
    ordered.reserve(atoms.size());
    for (const Element& element : elements.all()) {
        const auto atom = by_name.find(element.name);
        ordered.push_back(atom != by_name.end() ? *atom->second : Atom{element, atoms.back().dot, 0});
    }
    return ordered;
}

}  // namespace

AtomChoice::AtomChoice(ValueType type, size_t max_siblings, const Cell& merged, std::vector<Atom> all)
    : type_(type), max_siblings_(std::max<size_t>(max_siblings, 1)), merged_(merged) {
    if (type == ValueType::list)
        shown = std::move(all);
    else
        choose(all);
}

/// Among the atoms of one name, the last one wins.
void AtomChoice::choose(std::span<const Atom> all) {
    std::span<const Atom> sights;
    for (size_t first = 0; first < all.size();) {
        size_t end = first + 1;
        while (end < all.size() && all[end].element.name == all[first].element.name) ++end;
        const std::span<const Atom> atoms(all.data() + first, end - first);
        if (is_sight(type_, all[first]))
            sights = atoms;
        else
            choose_one(atoms);
        first = end;
    }
    if (type_ == ValueType::stream) unite_groups(shown, beside, sights, texts_);
    // The oldest comes first, as if they had been added one by one.
    std::ranges::sort(shown, [](const Atom& a, const Atom& b) {
        return std::tie(a.dot.stamp, a.dot.actor, a.dot.birth, a.element.name) <
               std::tie(b.dot.stamp, b.dot.actor, b.dot.birth, b.element.name);
    });
}

void AtomChoice::choose_one(std::span<const Atom> atoms) {
    if (atoms.size() == 1 && is_part(atoms[0])) return show(atoms, {});
    std::vector<Atom> stored, parts, expiries;
    for (const Atom& atom : atoms) {
        if (is_expiry(atom))
            expiries.push_back(atom);
        else
            (atom.role == Atom::Role::added ? parts : stored).push_back(atom);
    }
    // The cap goes by origins, which no increment changes. Otherwise two replicas could each drop the value
    // that the other keeps.
    for (; stored.size() > max_siblings_; ++dropped)
        stored.erase(std::ranges::max_element(stored, ranks_before, origin_of));
    if (!stored.empty()) {
        // The birth counts, because a writer that increments its own value renews its stamp.
        if (const Dot& last = stored.back().dot; has_added_blindly(merged_, last))
            std::erase_if(parts, [&](const Atom& part) { return part.dot.stamp < last.birth; });
        parts.insert(parts.begin(), stored.back());
        parts.front().role = Atom::Role::stored;
        stored.pop_back();
    }
    for (Atom& atom : stored) atom.role = Atom::Role::beaten;
    std::erase_if(expiries, [&](const Atom& expiry) {
        const auto is_named = [&expiry](const Atom& atom) { return applies_to(expiry, atom); };
        return std::ranges::none_of(parts, is_named) && std::ranges::none_of(stored, is_named);
    });
    beside.insert(beside.end(), stored.begin(), stored.end());
    if (!parts.empty()) show(parts, expiries);
    beside.insert(beside.end(), expiries.begin(), expiries.end());
}

void AtomChoice::show(std::span<const Atom> parts, std::span<const Atom> expiries) {
    const auto total = parts.size() > 1 ? add_up(type_, parts, texts_) : std::nullopt;
    if (total) {
        const auto latest = std::ranges::max_element(parts, [](const Atom& a, const Atom& b) {
            return std::tie(a.dot.stamp, a.dot.actor, a.dot.birth) <
                   std::tie(b.dot.stamp, b.dot.actor, b.dot.birth);
        });
        shown.push_back({*total, latest->dot, 0, Atom::Role::total});
    } else {
        shown.push_back(parts.front());  // increments don't apply to a value that is no number
    }
    Element& element = shown.back().element;
    if (type_ == ValueType::zset) element.value = {};  // only a part beside the record keeps an exact score
    if (type_ == ValueType::hash)
        element.number = shown_field_expiry(total ? parts : parts.first(1), expiries);
    beside.insert(beside.end(), parts.begin() + (total ? 0 : 1), parts.end());
}

std::string AtomChoice::collection(bool outgrown) && {
    if (shown.empty()) return {};
    std::vector<Element> elements;
    elements.reserve(shown.size());
    for (const Atom& atom : shown) elements.push_back(atom.element);
    if (type_ == ValueType::stream) std::ranges::sort(elements, {}, &Element::name);
    const std::string record = record_of_elements(type_, elements, outgrown);
    if (type_ != ValueType::list) shown = as_in_record(type_, record, std::move(shown));
    std::string bytes;
    append_collection(bytes, type_, shown, beside, record);
    return bytes;
}

}  // namespace torc
