// Merges concurrent increments of a hash's field or a sorted set's score.
//
// A writer that increments another writer's value leaves that value as it is, and keeps its own amount beside
// it. Commands see the sum. So concurrent increments all count, as in a counter with a total for each replica
// (Shapiro et al. 2011).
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
void count_increment(ValueType type, std::vector<Atom> before, Atom& shown, std::vector<Atom>& beside,
                     Texts& texts);

}  // namespace torc
