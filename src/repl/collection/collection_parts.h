// Encodes and decodes the parts of a collection.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/hashing/hash.h"
#include "repl/collection/collection.h"
#include "repl/versions/varint.h"

namespace torc {

/// An element's part of CollectionHead::sum.
inline uint64_t sum_of(const Atom& atom) {
    constexpr uint64_t kOdd = 0x9e3779b97f4a7c15ULL;
    const uint64_t write = std::rotl(atom.dot.stamp * kOdd ^ atom.dot.actor, 31) * kOdd ^ atom.dot.birth;
    return hash64(atom.element.name, write ^ static_cast<uint64_t>(atom.place) * kOdd);
}

/// Like sum_of(), but equal for all versions of an incremented number.
inline uint64_t sum_of_origin(const Atom& atom) {
    return sum_of({atom.element, origin_of(atom), atom.place});
}

inline constexpr size_t kMaxEncodedWriteBytes = 3 * kLongestVarint;
/// An atom with an origin is written with the one role that can't occur where it stands. A third varint then
/// has its origin and its real role.
inline constexpr Atom::Role kOriginMarkInRecord = Atom::Role::beaten, kOriginMarkBeside = Atom::Role::total;
/// Role::expiry doesn't fit into two bits. It is written as kOriginMarkBeside with this third varint, which
/// no atom with an origin can have.
inline constexpr uint64_t kExpiryCode = 3;

/// Writes the atom's dot, role and origin, and returns the position after them. `writer` is its index in the
/// table. The stamps aren't relative to the writer's latest, which changes with each write.
[[gnu::always_inline]] inline char* store_write(char* to, size_t writer, const Atom& atom,
                                                Atom::Role origin_mark = kOriginMarkInRecord) {
    to = write_varint(to, writer << 2 | static_cast<size_t>(atom.origin == 0 ? atom.role : origin_mark));
    to = write_varint(to, atom.dot.stamp - atom.dot.birth);
    if (atom.origin == 0) return to;
    return write_varint(to, (atom.origin - atom.dot.birth) << 2 | static_cast<size_t>(atom.role));
}
inline void append_write(std::string& to, size_t writer, const Atom& atom,
                         Atom::Role origin_mark = kOriginMarkInRecord) {
    char bytes[kMaxEncodedWriteBytes];
    to.append(bytes, static_cast<size_t>(store_write(bytes, writer, atom, origin_mark) - bytes));
}

/// Takes the third varint of store_write(), for an atom that has its dot.
inline void set_origin(Atom& atom, uint64_t encoded) {
    atom.role = static_cast<Atom::Role>(encoded & 3);
    atom.origin = atom.dot.birth + (encoded >> 2);
}
inline bool has_sound_origin(const Atom& atom) {
    return atom.origin >= atom.dot.birth && atom.origin < atom.dot.stamp && atom.role != Atom::Role::total;
}

/// Reads the bytes of store_write(), including the writer's index.
inline void read_write(ByteReader& from, std::span<const Dot> writers, uint64_t& writer, Atom& into,
                       Atom::Role origin_mark = kOriginMarkInRecord) {
    const uint64_t first = from.varint(), since_birth = from.varint();
    writer = first >> 2;
    if (writer >= writers.size() || since_birth > writers[writer].stamp - writers[writer].birth) {
        from.fail();
        writer = 0;
        return;
    }
    into.role = static_cast<Atom::Role>(first & 3);
    into.dot = writers[writer];
    into.dot.stamp = into.dot.birth + since_birth;
    into.origin = 0;
    if (into.role != origin_mark) return;
    const uint64_t third = from.varint();
    if (origin_mark == kOriginMarkBeside && third == kExpiryCode) {
        into.role = Atom::Role::expiry;
        return;
    }
    set_origin(into, third);
    if (into.origin == 0 || into.role == origin_mark || !has_sound_origin(into)) from.fail();
}

/// Appends an atom that is kept beside the record. `writer` is its index in the table.
void append_beside(std::string& to, size_t writer, const Atom& atom);
Atom read_one_beside(ByteReader& from, std::span<const Dot> writers);
/// Pairs the record's `elements` with their dots.
std::vector<Atom> read_shown(const CollectionHead& head, std::span<const Element> elements);
/// Reads the atoms beside the record. Returns false if they are malformed.
bool read_beside(const CollectionHead& head, std::vector<Atom>& into);

/// An element's place in a list, as the distance to the one before.
[[gnu::always_inline]] inline char* store_place(char* to, int64_t place, int64_t before) {
    return write_varint(to, static_cast<uint64_t>(zigzag(place - before)));
}
inline void append_place(std::string& to, int64_t place, int64_t before) {
    char bytes[kLongestVarint];
    to.append(bytes, static_cast<size_t>(store_place(bytes, place, before) - bytes));
}
inline int64_t read_place(ByteReader& from, int64_t before) {
    return before + static_cast<int64_t>(unzigzag(from.varint()));
}

/// A list element's name (list_places.h) precedes its place, behind this varint, which is no distance.
inline constexpr uint64_t kNameFollows = UINT64_MAX;
inline void append_name_and_place(std::string& to, const Atom& atom, int64_t before) {
    if (!atom.element.name.empty()) {
        append_varint(to, kNameFollows);
        append_text(to, atom.element.name);
    }
    append_place(to, atom.place, before);
}
inline void read_name_and_place(ByteReader& from, int64_t before, Atom& into) {
    uint64_t distance = from.varint();
    if (__builtin_expect(distance == kNameFollows, 0)) {
        into.element.name = from.text();
        distance = from.varint();
        if (into.element.name.empty() || distance == kNameFollows) from.fail();
    }
    into.place = before + static_cast<int64_t>(unzigzag(distance));
}

/// All fields of a collection except its elements.
struct CollectionFrame {
    ValueType type = ValueType::list;
    uint64_t sum = 0;
    std::span<const Dot> writers = {};
    size_t elements = 0, beside = 0;
    std::string_view beside_bytes = {}, record = {};
};
/// The slow path of write_collection(), which decodes all elements.
void write_whole_collection(std::string& out, std::string_view old, ValueType type, std::string_view record,
                            const Dot& dot, const WriteStamp& stamp = {});
/// `shown`: in the order of the record.
void append_collection(std::string& out, ValueType type, std::span<const Atom> shown,
                       std::span<const Atom> beside, std::string_view record);
/// The pieces of `dots` are concatenated.
void append_frame(std::string& out, const CollectionFrame& frame, std::span<const std::string_view> dots);

}  // namespace torc
