// Single atoms (collection.h) as bytes, and the checks of those that a peer has sent.
//
//   [dot 24][role 1, plus 8 with an origin][that origin 8]
//   [varint: zigzag of the place][text: name][text: value][number 8]
//
// Pure functions; thread-safe.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "repl/collection/collection.h"

namespace torc {

void append_atom(std::string& to, const Atom& atom);
/// The atoms point into `bytes`. Returns nothing if the bytes are malformed.
std::optional<std::vector<Atom>> read_atoms(std::string_view bytes);
/// True if the atom is valid in a collection of this type.
bool is_sound_atom(ValueType type, const Atom& atom);
/// The names and values of a stream's entry. Nothing when they are malformed.
std::optional<std::vector<std::string_view>> words_of_entry(const Element& entry);
/// Validates the value of the element Elements::kGroups.
bool are_sound_groups(std::string_view groups);

}  // namespace torc
