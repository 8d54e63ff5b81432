#include "repl/collection/atom_codec.h"

#include <bit>
#include <cmath>

#include "repl/collection/collection_parts.h"
#include "repl/collection/list_places.h"
#include "repl/collection/racing_groups.h"
#include "types/record_check.h"
#include "types/stream/stream_value.h"

namespace torc {
namespace {

constexpr uint8_t kAtomHasOrigin = 8;

bool is_sound_in_stream(const Element& element) {
    StreamValue stream;
    if (element.name == Elements::kCounters) return set_counters(stream, element.value);
    if (element.name == Elements::kGroups) return are_sound_groups(element.value);
    return element.name == kSight ||
           (entry_id(element).value_or(StreamId{}) != StreamId{} && words_of_entry(element));
}

}  // namespace

void append_atom(std::string& to, const Atom& atom) {
    for (const uint64_t number : {atom.dot.actor, atom.dot.birth, atom.dot.stamp}) append_le(to, number);
    to += static_cast<char>(static_cast<uint8_t>(atom.role) | (atom.origin != 0 ? kAtomHasOrigin : 0));
    if (atom.origin != 0) append_le(to, atom.origin);
    append_place(to, atom.place, 0);
    append_text(to, atom.element.name);
    append_text(to, atom.element.value);
    append_le(to, atom.element.number);
}

std::optional<std::vector<Atom>> read_atoms(std::string_view bytes) {
    std::vector<Atom> atoms;
    ByteReader from(bytes);
    while (from.left() != 0) {
        Atom& atom = atoms.emplace_back();
        atom.dot = {from.fixed<uint64_t>(), from.fixed<uint64_t>(), from.fixed<uint64_t>()};
        const auto role = from.fixed<uint8_t>();
        atom.role = static_cast<Atom::Role>(role & ~kAtomHasOrigin);
        if ((role & kAtomHasOrigin) != 0) atom.origin = from.fixed<uint64_t>();
        atom.place = read_place(from, 0);
        atom.element = {from.text(), from.text(), from.fixed<uint64_t>()};
    }
    if (!from.ok()) return std::nullopt;
    return atoms;
}

bool is_sound_atom(ValueType type, const Atom& atom) {
    const bool has_sound_role =
        is_expiry(atom) ? type == ValueType::hash && atom.origin == 0 : atom.role < Atom::Role::total;
    if (!has_sound_role || atom.dot.stamp < atom.dot.birth) return false;
    if (atom.origin != 0 && !(can_be_incremented(type) && has_sound_origin(atom))) return false;
    if (type == ValueType::list)
        return atom.element.name.size() <= kMaxPlaceNameBytes && atom.role == Atom::Role::stored;
    if (atom.place != 0) return false;
    if (type == ValueType::zset) return !std::isnan(std::bit_cast<double>(atom.element.number));
    const auto at_ms = static_cast<int64_t>(atom.element.number);
    if (type == ValueType::hash) return at_ms == kNoExpiry || at_ms > 0;
    return atom.role != Atom::Role::added && (type == ValueType::set || is_sound_in_stream(atom.element));
}

std::optional<std::vector<std::string_view>> words_of_entry(const Element& entry) {
    std::vector<std::string_view> words;
    ByteReader from(entry.value);
    while (from.left() != 0) words.push_back(from.text());
    if (!from.ok() || words.empty() || words.size() % 2 != 0) return std::nullopt;
    return words;
}

bool are_sound_groups(std::string_view groups) {
    StreamValue without_entries;
    without_entries.groups() = StreamGroups(groups, {});
    return is_sound_record(ValueType::stream, without_entries.bytes());
}

}  // namespace torc
