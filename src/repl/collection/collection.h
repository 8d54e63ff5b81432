// A collection in a cell: the record that commands see, and of each element the dot of the write that put it
// there. An element stays when both replicas hold its dot, or the one without it doesn't cover it (an
// observed-remove set: Bieniusa et al. 2012, with the cell's context as its clock). What was removed leaves
// nothing behind.
//
// An element that racing writes have given different values has one of them in the record, that of the later
// stamp, and the others beside it until somebody who has seen them writes the element again. Numbers that
// several writers have incremented have their parts there (element_total.h). Elements of a list have places
// instead of names: pushes that race stay both, in the same order everywhere.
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
#include "types/elements.h"

namespace torc {

/// An element, the write that put it there, and its place in a list.
struct Atom {
    enum class Role : uint8_t {
        stored,  // as it was written
        added,   // what increments of one writer have come to
        beaten,  // stored, and lost a race; only beside the record
        total,   // what parts beside the record come to, with the dot of the latest; only in the record
    };
    Element element;
    Dot dot;
    int64_t place = 0;
    Role role = Role::stored;
};

/// Does it count for what its element shows?
inline bool is_part(const Atom& atom) {
    return atom.role == Atom::Role::stored || atom.role == Atom::Role::added;
}

/// What is found without looking at the elements.
struct CollectionHead {
    ValueType type = ValueType::list;
    /// Of all elements with their dots, in any order: equal where these are.
    uint64_t sum = 0;
    DotList writers;
    size_t elements = 0, beside = 0;
    std::string_view dots, beside_bytes, record;

    /// The write that ranks before all others here.
    const Dot& latest() const;
};
/// Nothing when malformed. Elements are not looked at.
std::optional<CollectionHead> read_collection(std::string_view bytes);

/// Whether all of it is as this code would have written it: for bytes of others. Costs a look at each
/// element.
bool is_sound_collection(std::string_view bytes);

/// The element that a write has incremented, if any. All others that it has changed it has stored.
using Incremented = std::optional<std::string_view>;

/// The collection after a write with this dot, which has seen all of `old` (empty: there was none of this
/// type) and made `record` of it. Appends to `out`.
void write_collection(std::string& out, std::string_view old, ValueType type, std::string_view record,
                      const Dot& dot, const Incremented& incremented = {});

/// Stores anew, by this dot, what parts of ended writers alone come to. Appends to `out`; false, and nothing
/// appended, when there's no such element. `has_ended`: whether a writer adds nothing any more, and all that
/// it has added is here.
bool store_totals(std::string& out, std::string_view collection, const Dot& dot,
                  const std::function<bool(const Dot&)>& has_ended);

/// All but totals, in no order.
void visit_atoms(std::string_view collection, const std::function<void(const Atom&)>& visit);
/// Empty when it has none.
std::string_view collection_of_type(const Cell& cell, ValueType type);
/// What is left of a cell, or of a head, without that one.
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
/// Of one type. At most `most` values of an element are kept; `dropped` counts what went for it.
JoinedCollection join_collections(const CollectionSide& local, const CollectionSide& incoming, size_t most,
                                  size_t* dropped);

}  // namespace torc
