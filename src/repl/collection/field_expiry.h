// HEXPIRE, HPERSIST and HGETEX change a field's expiry without writing its value, as EXPIRE does for a key.
// So they undo no concurrent HSET, HINCRBY or HDEL.
//
// The field's atoms (collection.h) stay as they are, and an atom with the role `expiry` goes beside the
// record. Its number is the new time. Its value names the parts that its writer saw, each by its
// sum_of_origin() in 8 bytes. It applies only to those, and is dropped with the last of them. Of concurrent
// ones the later time wins.
//
// The record shows the resulting expiry in the place of the one that the value was written with. That one
// never counts again, since a write that removes an expiry atom also removes the value, or names it in a new
// one.
//
// A concurrent removal of the field holds, also one for expiry. So a node must know the renewals before it
// removes an expired field, as for a key (docs/internals/backing.md).
//
// Pure functions; thread-safe.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "repl/collection/collection.h"
#include "repl/collection/element_total.h"

namespace torc {

/// Records that the write `dot` has given the field `shown` its present expiry. `beside` holds that field's
/// other atoms. The write replaces the earlier expiries among them.
void record_expiry(const Atom& shown, std::vector<Atom>& beside, const Dot& dot, Texts& texts);

/// True if the expiry names this atom, or another version of it.
bool applies_to(const Atom& expiry, const Atom& atom);

/// The expiry that a field shows. `parts`: as add_up() takes them. A stored value that no expiry names keeps
/// its own.
uint64_t shown_field_expiry(std::span<const Atom> parts, std::span<const Atom> expiries);

}  // namespace torc
