// Merges concurrent increments of a hash's field or a sorted set's score.
//
// A writer that increments another writer's value leaves that value as it is, and keeps its own amount beside
// it. Commands see the sum. So concurrent increments all count, as in a counter with a total for each replica
// (Shapiro et al. 2011).
//
// A writer's further increments raise its part under new dots, and the part remembers its first dot, the
// *origin*. A copy that has seen the origin and lacks the part has removed it. A merge then drops the raised
// part too, so increments that race with a removal or an overwrite count as having come before it. Otherwise
// they would bring the whole running amount back.
//
// Rounding can keep a score's parts from adding up to what the command has computed. The writer's part then
// has that score as its value, after a hash of the other parts: [hash 8][score 8]. It counts until one of
// those changes.
//
// Pure functions; thread-safe.
#pragma once

#include <forward_list>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "repl/collection/collection.h"

namespace torc {

/// Owns the texts of computed elements. Their addresses stay valid as more are added.
using Texts = std::forward_list<std::string>;

/// Returns the sum of the stored value, if any, and the amounts, oldest first. Returns nothing if a part is
/// no number.
std::optional<Element> add_up(ValueType type, std::span<const Atom> parts, Texts& texts);

/// Records that an increment has turned the atoms `before` into `shown`. They begin with the one in the
/// record, and are empty for a new element. Sets the role of `shown`, and appends the element's other atoms
/// to `beside`. A number that is too large for parts (docs/reference/limits.md) becomes one stored value.
void count_increment(ValueType type, Intent intent, std::vector<Atom> before, Atom& shown,
                     std::vector<Atom>& beside, Texts& texts);

/// True if an increment has found the field expired, and so began again at zero. It never changes the expiry
/// of a field that exists.
inline bool has_expired_before_increment(ValueType type, const Element& before, const Element& now) {
    return type == ValueType::hash && before.number != now.number;
}

/// Moves the amounts of writers that have ended into the part of the writer `dot`, which then stands alone in
/// the place of `total`. That part keeps its origin, so the fold can't undo a concurrent removal or write.
/// Returns false and changes nothing unless all replicas know that origin, and all other writers have ended.
/// So two nodes never fold the same amount.
bool fold_parts(Atom& total, std::vector<Atom>& beside, const Dot& dot, const FoldTests& tests);

/// True if another copy has removed or replaced an earlier version of the atom. `seen_origin`: that copy
/// covers the atom's origin. `others`: its atoms, or at least those of this name.
bool was_removed_before_increment(const Atom& atom, bool seen_origin, std::span<const Atom> others);

}  // namespace torc
