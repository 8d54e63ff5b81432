// Chooses a collection's visible elements from the atoms (collection.h) that a merge has left.
//
// Pure; a choice belongs to one thread.
#pragma once

#include <algorithm>
#include <cstddef>
#include <span>
#include <string>
#include <tuple>
#include <vector>

#include "repl/collection/collection.h"
#include "repl/collection/element_total.h"

namespace torc {

/// The order in which two replicas compare their atoms. For a list it is also the order of the elements.
inline bool stands_before(const Atom& a, const Atom& b) {
    return std::tie(a.place, a.element.name, a.dot.stamp, a.dot.actor, a.dot.birth) <
           std::tie(b.place, b.element.name, b.dot.stamp, b.dot.actor, b.dot.birth);
}
/// Like stands_before(), but the atoms of one element are equal.
inline bool element_before(ValueType type, const Atom& a, const Atom& b) {
    return type == ValueType::list ? stands_before(a, b) : a.element.name < b.element.name;
}

/// Copies the atom's name and value into `texts`, and points the atom at the copies.
inline void keep_texts(Atom& atom, Texts& texts) {
    for (std::string_view* const text : {&atom.element.name, &atom.element.value})
        if (!text->empty()) *text = texts.emplace_front(*text);
}

/// Chooses the visible atom of each name. The others are kept beside the record, up to the cap on siblings.
class AtomChoice {
  public:
    /// `all`: sorted by stands_before(), without totals. `max_siblings`: values that one element may keep.
    /// `merged` has the expiries after the merge, which tell who has added blindly. Such a writer's value
    /// replaces the increments that preceded its first write to the key.
    AtomChoice(ValueType type, size_t max_siblings, const Cell& merged, std::vector<Atom> all);

    /// Encodes the collection, or returns "" if it shows nothing. For `outgrown` see record_of_elements().
    std::string collection(bool outgrown) &&;

    std::vector<Atom> shown, beside;
    size_t dropped = 0;

  private:
    void choose(std::span<const Atom> all);
    void choose_one(std::span<const Atom> atoms);
    void show(std::span<const Atom> parts, std::span<const Atom> expiries);

    ValueType type_;
    size_t max_siblings_;
    const Cell& merged_;
    Texts texts_;
};

}  // namespace torc
