// A collection in a cell: the record that commands see, and for each element the dot of the write that put it
// there. An element survives a merge if both replicas hold its dot, or the one without it doesn't cover it
// (an observed-remove set: Bieniusa et al. 2012, with the cell's context as its clock). Removed elements
// leave no tombstones.
//
// If concurrent writes give an element different values, the record has the one with the later stamp. The
// others stay beside the record until a write that has seen them replaces the element. So do the parts of a
// number that several writers have incremented (element_total.h), and a field's new expiry (field_expiry.h).
// List elements have places, so concurrent pushes all survive, in the same order everywhere.
//
// Bytes (docs/internals/cell-formats.md):
//
//   [type 1][sum of the elements 8][writers, each the latest of its dots here][elements in the record][bytes
//   of their dots] [dots][elements beside it][bytes of these][elements beside it][record]
//
// Pure functions of bytes; thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "repl/versions/cell_codec.h"
#include "repl/versions/dot.h"
#include "repl/versions/write_stamp.h"
#include "types/elements.h"

namespace torc {

/// An element, the write that put it there, and its place in a list.
struct Atom {
    enum class Role : uint8_t {
        stored,  // as it was written
        added,   // the sum of one writer's increments
        beaten,  // stored, and lost a race; only beside the record
        total,   // the sum of the parts beside the record, with their latest dot; only in the record
        expiry,  // no value, but a later expiry of a hash's field; only beside the record
    };
    Element element;
    Dot dot;
    int64_t place = 0;
    Role role = Role::stored;
    /// The stamp that the atom had before its writer first incremented it, or 0 (element_total.h).
    Stamp origin = 0;
};

/// The dot of the write that created the atom. All versions of an incremented number share it.
inline Dot origin_of(const Atom& atom) {
    return {atom.dot.actor, atom.dot.birth, atom.origin != 0 ? atom.origin : atom.dot.stamp};
}
/// True if the two are the same atom, or one is the other after increments.
inline bool are_versions(const Atom& a, const Atom& b) {
    return origin_of(a) == origin_of(b) && a.element.name == b.element.name;
}
inline bool can_be_incremented(ValueType type) {
    return type == ValueType::hash || type == ValueType::zset;
}

/// True if the atom contributes to its element's visible value.
inline bool is_part(const Atom& atom) {
    return atom.role == Atom::Role::stored || atom.role == Atom::Role::added;
}
inline bool is_expiry(const Atom& atom) {
    return atom.role == Atom::Role::expiry;
}

/// The fields of a collection that can be read without decoding its elements.
struct CollectionHead {
    ValueType type = ValueType::list;
    /// A hash of all elements with their dots, independent of their order.
    uint64_t sum = 0;
    DotList writers;
    size_t elements = 0, beside = 0;
    std::string_view dots, beside_bytes, record;

    /// The write that ranks before all others here.
    const Dot& latest() const;
};
/// Nothing when malformed. Elements are not looked at.
std::optional<CollectionHead> read_collection(std::string_view bytes);

/// Validates a peer's bytes, element by element. True only if this code could have written them.
bool is_sound_collection(std::string_view bytes);

/// The origin of the atom that replaces `raised` by an increment of the same writer.
inline Stamp origin_after(const Atom& raised, Intent intent) {
    return intent == Intent::increment ? origin_of(raised).stamp : 0;
}

/// The collection after a write with this dot, which has seen all of `old` (empty: there was none of this
/// type) and made `record` of it. Appends to `out`.
void write_collection(std::string& out, std::string_view old, ValueType type, std::string_view record,
                      const Dot& dot, const WriteStamp& stamp = {});
/// True if the fast paths (single_edit.h, collection_edit.h) can't make this write. It is a blind addition,
/// sets the expiries of fields, or changes a list during a split.
inline bool needs_whole_collection(ValueType type, const WriteStamp& stamp) {
    return stamp.adds_blindly() || stamp.intent.kind == Intent::set_expiry ||
           (type == ValueType::list && stamp.split_began != 0);
}

/// Applies fold_parts() (element_total.h) to each total, and appends the collection to `out`. Returns false
/// and appends nothing if none was folded.
bool fold_totals(std::string& out, std::string_view collection, const Dot& dot, const FoldTests& tests);

/// Visits all atoms except totals, in any order.
void visit_atoms(std::string_view collection, const std::function<void(const Atom&)>& visit);
/// Returns "" if the cell has no collection of that type.
std::string_view collection_of_type(const Cell& cell, ValueType type);
/// Returns the cell or head without its collection of that type.
std::string without_collection(std::string_view cell, ValueType type);

/// One side of a merge: its collection (empty: none), and which dots its context covers.
struct CollectionSide {
    std::string_view collection;
    std::function<bool(const Dot&)> covers;
};
struct JoinedCollection {
    std::string bytes;  // empty when no element is left
    bool differs_from_local = false, differs_from_incoming = false;
};
/// Both sides must have the same type. An element keeps at most `max_siblings` values, and `dropped` counts
/// the rest. `merged` has the result's expiries.
JoinedCollection join_collections(const CollectionSide& local, const CollectionSide& incoming,
                                  const Cell& merged, size_t max_siblings, size_t* dropped);

}  // namespace torc
