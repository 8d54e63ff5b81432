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

/// Records that an increment has turned the atoms `before` (empty for a new element) into `shown`. Sets its
/// role, and appends its parts to `beside` if there are several. If parts can't give the exact result, it
/// becomes one stored value.
void count_increment(ValueType type, Increment increment, std::vector<Atom> before, Atom& shown,
                     std::vector<Atom>& beside, Texts& texts);

/// True if another copy has removed or replaced an earlier version of the atom. `seen_origin`: that copy
/// covers the atom's origin. `others`: its atoms, or at least those of this name.
bool was_removed_before_increment(const Atom& atom, bool seen_origin, std::span<const Atom> others);

}  // namespace torc
