#include "repl/collection/collection.h"

#include <algorithm>
#include <unordered_map>
#include <unordered_set>
#include <utility>

#include "base/bytes/byte_writer.h"
#include "base/check.h"
#include "base/mutant.h"
#include "repl/collection/atom_choice.h"
#include "repl/collection/cell_value.h"
#include "repl/collection/collection_edit.h"
#include "repl/collection/collection_parts.h"
#include "repl/collection/element_total.h"
#include "repl/collection/field_expiry.h"
#include "repl/collection/list_places.h"
#include "repl/collection/racing_groups.h"
#include "repl/versions/varint.h"
#include "types/record_check.h"

namespace torc {
namespace {

bool is_collection(ValueType type) {
    return type != ValueType::string && type <= ValueType::stream;
}

// ---- bytes

/// The table of a collection's writers.
class Writers {
  public:
    void add(const Dot& dot) {
        Dot* const known = find(dot);
        if (known == nullptr)
            all_.insert(std::ranges::lower_bound(all_, dot, entry_before), dot);
        else
            known->stamp = std::max(known->stamp, dot.stamp);
    }
    size_t index_of(const Dot& dot) { return static_cast<size_t>(find(dot) - all_.data()); }
    const std::vector<Dot>& all() const { return all_; }

  private:
    /// Neighbouring elements usually have the same writer.
    Dot* find(const Dot& dot) {
        if (last_ < all_.size() && same_entry(all_[last_], dot)) return &all_[last_];
        const auto at = std::ranges::lower_bound(all_, dot, entry_before);
        if (at == all_.end() || !same_entry(*at, dot)) return nullptr;
        last_ = static_cast<size_t>(at - all_.begin());
        return &*at;
    }
    std::vector<Dot> all_;
    size_t last_ = 0;
};

/// A decoded collection. Empty bytes give an empty one.
struct Atoms {
    CollectionHead head;
    Elements elements{ValueType::list, {}};
    std::vector<Atom> shown, beside;
    bool sound = true;

    explicit Atoms(std::string_view bytes) {
        if (bytes.empty()) return;
        auto found = read_collection(bytes);
        TORC_CHECK(found.has_value());
        head = *std::move(found);
        elements = Elements(head.type, head.record);
        shown = read_shown(head, elements.all());
        sound = read_beside(head, beside);
    }
};

// ---- a write

/// Unchanged elements keep their dots. `before` and `now` usually differ in one place. `renewed`, if given,
/// receives the fields of which only the expiry has changed; they keep their dots too.
std::vector<Atom> match_names(std::span<const Atom> before, std::span<const Element> now, const Dot& dot,
                              std::vector<const Atom*>* renewed) {
    std::vector<Atom> atoms;
    atoms.reserve(now.size());
    for (const Element& element : now) atoms.push_back({element, dot, 0});
    const auto match = [&](const Atom& old, Atom& atom) {
        if (old.element != atom.element) {
            if (renewed == nullptr || old.element.value != atom.element.value) return;
            renewed->push_back(&atom);
        }
        atom.dot = old.dot;
        atom.role = old.role;
        atom.origin = old.origin;
    };
    size_t first = 0, last_before = before.size(), last = now.size();
    for (; first < last && first < last_before && before[first].element.name == now[first].name; ++first)
        match(before[first], atoms[first]);
    for (; last > first && last_before > first && before[last_before - 1].element.name == now[last - 1].name;)
        match(before[--last_before], atoms[--last]);
    if (first == last || first == last_before) return atoms;
    // They may also differ at both ends, as in a stream with MAXLEN.
    size_t run = first, next = first;
    while (run < last_before && before[run].element.name != now[first].name) ++run;
    size_t run_end = run;
    while (run_end < last_before && next < last && before[run_end].element.name == now[next].name)
        match(before[run_end++], atoms[next++]);
    std::unordered_map<std::string_view, const Atom*> by_name;
    for (size_t i = first; i < last_before; ++i)
        if (i < run || i >= run_end) by_name.emplace(before[i].element.name, &before[i]);
    for (size_t i = next; i < last; ++i)
        if (const auto old = by_name.find(now[i].name); old != by_name.end()) match(*old->second, atoms[i]);
    return atoms;
}

void write_again(std::span<Atom> atoms, std::span<const std::string_view> names, const Dot& dot) {
    const std::unordered_set<std::string_view> written(names.begin(), names.end());
    for (Atom& atom : atoms)
        if (written.contains(atom.element.name)) atom = {atom.element, dot, 0};
}

/// The atoms beside an element stay until the element is written again.
std::vector<Atom> still_beside(const Atoms& before, std::span<const Atom> now, const Dot& dot) {
    std::vector<Atom> left = before.beside;
    if (left.empty()) return left;
    const auto name_of = [&](const Atom& atom) { return owning_name(before.head.type, atom); };
    std::unordered_set<std::string_view> changed;
    for (const Atom& atom : left) changed.insert(name_of(atom));
    for (const Atom& atom : now)
        if (atom.dot != dot) changed.erase(atom.element.name);
    std::erase_if(left, [&](const Atom& atom) { return changed.contains(name_of(atom)); });
    return left;
}

/// Gives the element that this write has incremented its parts.
void divide_incremented(const Atoms& before, ValueType type, const WriteIntent& intent, const Dot& dot,
                        std::vector<Atom>& shown, std::vector<Atom>& beside, Texts& texts) {
    const auto has_name = [&intent](const Atom& atom) { return atom.element.name == intent.element; };
    const auto now = std::ranges::find_if(shown, has_name);
    if (now == shown.end() || now->dot != dot) return;  // the element is unchanged
    std::vector<Atom> of_name;
    for (const auto* atoms : {&before.shown, &before.beside})
        std::ranges::copy_if(*atoms, std::back_inserter(of_name), has_name);
    count_increment(type, intent.kind, std::move(of_name), *now, beside, texts);
}

/// Calls change(shown, the atoms beside it) for each of `some`, and keeps what it leaves of those atoms.
template <class Shown, class Change>
void change_beside(std::vector<Atom>& beside, const std::vector<Shown*>& some, const Change& change) {
    std::unordered_map<std::string_view, std::vector<Atom>> by_name;
    for (const Atom* shown : some) by_name[shown->element.name];
    std::erase_if(beside, [&by_name](const Atom& atom) {
        const auto found = by_name.find(atom.element.name);
        if (found != by_name.end()) found->second.push_back(atom);
        return found != by_name.end();
    });
    for (Shown* const shown : some) {
        std::vector<Atom>& of_name = by_name[shown->element.name];
        change(*shown, of_name);
        beside.insert(beside.end(), of_name.begin(), of_name.end());
    }
}

// ---- a merge

std::vector<Atom> sorted_atoms(const Atoms& from) {
    std::vector<Atom> all = from.shown;
    std::erase_if(all, [](const Atom& atom) { return atom.role == Atom::Role::total; });
    all.insert(all.end(), from.beside.begin(), from.beside.end());
    std::ranges::sort(all, stands_before);
    return all;
}

/// True if an atom stays that `other` doesn't have. `others` are that side's sorted atoms.
bool is_new_to(const CollectionSide& other, std::span<const Atom> others, const Atom& atom) {
    if (other.covers(atom.dot)) return false;
    if (atom.origin == 0) return true;
    const auto of_name = std::ranges::equal_range(others, atom.element.name, {},
                                                  [](const Atom& each) { return each.element.name; });
    return !was_removed_before_increment(atom, other.covers(origin_of(atom)), of_name);
}

std::vector<Atom> join_atoms(const CollectionSide& local, std::span<const Atom> mine,
                             const CollectionSide& incoming, std::span<const Atom> theirs,
                             JoinedCollection& joined) {
    std::vector<Atom> all;
    auto l = mine.begin(), i = theirs.begin();
    while (l != mine.end() || i != theirs.end()) {
        const bool from_local = i == theirs.end() || (l != mine.end() && !stands_before(*i, *l));
        const bool from_incoming = l == mine.end() || (i != theirs.end() && !stands_before(*l, *i));
        const Atom& atom = from_local ? *l : *i;
        const bool stays = from_local == from_incoming ||
                           (from_local ? is_new_to(incoming, theirs, atom) : is_new_to(local, mine, atom));
        if (stays) all.push_back(atom);
        joined.differs_from_local |= from_local ? !stays : stays;
        joined.differs_from_incoming |= from_incoming ? !stays : stays;
        if (from_local) ++l;
        if (from_incoming) ++i;
    }
    return all;
}

}  // namespace

void append_collection(std::string& out, ValueType type, std::span<const Atom> shown,
                       std::span<const Atom> beside, std::string_view record) {
    Writers writers;
    uint64_t sum = 0;
    for (const auto atoms : {shown, beside})
        for (const Atom& atom : atoms) {
            if (atom.role == Atom::Role::total) continue;
            writers.add(atom.dot);
            sum ^= sum_of(atom);
        }
    std::string dots, others;
    dots.reserve(shown.size() * 8);
    int64_t place = 0;
    for (const Atom& atom : shown) {
        append_write(dots, writers.index_of(atom.dot), atom);
        if (type == ValueType::list) append_name_and_place(dots, atom, std::exchange(place, atom.place));
    }
    for (const Atom& atom : beside) append_beside(others, writers.index_of(atom.dot), atom);
    const std::string_view all_dots = dots;
    append_frame(out, {type, sum, writers.all(), shown.size(), beside.size(), others, record},
                 {&all_dots, 1});
}

std::vector<Atom> read_shown(const CollectionHead& head, std::span<const Element> elements) {
    ByteReader from(head.dots);
    std::vector<Atom> shown;
    shown.reserve(elements.size());
    int64_t place = 0;
    uint64_t writer = 0;
    for (const Element& element : elements) {
        Atom atom{element, {}};
        read_write(from, head.writers, writer, atom);
        // Other types have no origins. is_sound_collection() then finds that the bytes differ.
        if (!can_be_incremented(head.type)) atom.origin = 0;
        if (head.type == ValueType::list) read_name_and_place(from, place, atom);
        place = atom.place;
        shown.push_back(atom);
    }
    return shown;
}

void append_frame(std::string& out, const CollectionFrame& frame, std::span<const std::string_view> dots) {
    size_t size = 0;
    for (const std::string_view part : dots) size += part.size();
    constexpr size_t kMaxNumberBytes = 1 + sizeof frame.sum + 5 * kLongestVarint;
    ByteWriter to(out, kMaxNumberBytes + frame.writers.size() * kDotSize + size + frame.beside_bytes.size() +
                           frame.record.size());
    to.fixed(static_cast<uint8_t>(frame.type));
    to.fixed(frame.sum);
    to.varint(frame.writers.size());
    for (const Dot& writer : frame.writers) {
        to.fixed(writer.actor);
        to.fixed(writer.birth);
        to.fixed(writer.stamp);
    }
    to.varint(frame.elements);
    to.varint(size);
    for (const std::string_view part : dots) to.bytes(part);
    to.varint(frame.beside);
    to.text(frame.beside_bytes);
    to.bytes(frame.record);
}

const Dot& CollectionHead::latest() const {
    return *std::ranges::min_element(writers, ranks_before);
}

std::optional<CollectionHead> read_collection(std::string_view bytes) {
    ByteReader from(bytes);
    CollectionHead head;
    head.type = static_cast<ValueType>(from.fixed<uint8_t>());
    head.sum = from.fixed<uint64_t>();
    const uint64_t writers = from.varint();
    if (!is_collection(head.type) || writers == 0 || writers > from.left() / kDotSize) return std::nullopt;
    head.writers.reserve(writers);
    for (uint64_t i = 0; i < writers; ++i) {
        const Dot writer = load_dot(from.bytes(kDotSize).data());
        if (writer.stamp < writer.birth || (i != 0 && !entry_before(head.writers.back(), writer)))
            return std::nullopt;
        head.writers.push_back(writer);
    }
    head.elements = from.varint();
    head.dots = from.text();
    head.beside = from.varint();
    head.beside_bytes = from.text();
    head.record = from.bytes(from.left());
    if (!from.ok() || head.record.empty() || head.elements > head.dots.size()) return std::nullopt;
    return head;
}

/// A single pass of is_sound_collection(), for collections without totals. Returns nothing for others.
[[gnu::flatten]] static std::optional<bool> is_sound_alone(const CollectionHead& head) {
    const Elements elements(head.type, head.record);
    if (elements.size() != head.elements) return false;
    uint64_t sum = 0;
    Few<Stamp, 4> latest(head.writers.size());
    ByteReader from(head.dots);
    Atom atom;
    uint64_t writer = 0;
    for (const Element& element : elements.all()) {
        atom.element = element;
        read_write(from, head.writers, writer, atom);
        if (head.type == ValueType::list) read_name_and_place(from, atom.place, atom);
        if (!from.ok()) return false;
        if (!is_part(atom) || (atom.origin != 0 && !can_be_incremented(head.type))) return std::nullopt;
        sum ^= sum_of(atom);
        latest[writer] = std::max(latest[writer], atom.dot.stamp);
    }
    std::vector<Atom> beside;
    if (!read_beside(head, beside)) return false;
    for (const Atom& other : beside) {
        sum ^= sum_of(other);
        Stamp& of_writer =
            latest[static_cast<size_t>(find_entry(head.writers, other.dot) - head.writers.data())];
        of_writer = std::max(of_writer, other.dot.stamp);
    }
    return from.left() == 0 && sum == head.sum &&
           std::ranges::equal(latest, head.writers, {}, {}, &Dot::stamp);
}

bool is_sound_collection(std::string_view bytes) {
    const auto head = read_collection(bytes);
    if (!head || !is_sound_record(head->type, head->record)) return false;
    if (const auto known = is_sound_alone(*head)) return *known;
    const Atoms atoms(bytes);
    if (!atoms.sound) return false;
    std::string again;
    append_collection(again, head->type, atoms.shown, atoms.beside, head->record);
    return again == bytes;
}

void append_beside(std::string& to, size_t writer, const Atom& atom) {
    if (atom.role == Atom::Role::expiry) {
        append_write(to, writer, {{}, atom.dot, 0, kOriginMarkBeside});
        append_varint(to, kExpiryCode);
    } else {
        append_write(to, writer, atom, kOriginMarkBeside);
    }
    append_text(to, atom.element.name);
    append_text(to, atom.element.value);
    append_le(to, atom.element.number);
}

Atom read_one_beside(ByteReader& from, std::span<const Dot> writers) {
    Atom atom;
    uint64_t writer = 0;
    read_write(from, writers, writer, atom, kOriginMarkBeside);
    atom.element.name = from.text();
    atom.element.value = from.text();
    atom.element.number = from.fixed<uint64_t>();
    return atom;
}

bool read_beside(const CollectionHead& head, std::vector<Atom>& into) {
    ByteReader from(head.beside_bytes);
    for (size_t i = 0; i < head.beside && from.ok(); ++i) into.push_back(read_one_beside(from, head.writers));
    return from.ok() && from.left() == 0 &&
           (head.type == ValueType::hash || std::ranges::none_of(into, is_expiry));
}

void write_collection(std::string& out, std::string_view old, ValueType type, std::string_view record,
                      const Dot& dot, const WriteStamp& stamp) {
    const bool may_edit = !old.empty() && !needs_whole_collection(type, stamp);
    if (may_edit && edit_collection(out, *read_collection(old), record, dot, stamp)) return;
    write_whole_collection(out, old, type, record, dot, stamp);
}

void write_whole_collection(std::string& out, std::string_view old, ValueType type, std::string_view record,
                            const Dot& dot, const WriteStamp& stamp) {
    const Atoms before(old);
    const Elements now(type, record);
    Texts texts;
    if (type == ValueType::list) {
        const bool by_time = needs_whole_collection(type, stamp);
        const Pushes pushes{by_time, by_time && stamp.pushes_to_front};
        Texts* const names = stamp.may_name_places ? &texts : nullptr;
        return append_collection(out, type, place_elements(before.shown, now.all(), dot, pushes, names), {},
                                 record);
    }
    std::vector<const Atom*> renewed;
    std::vector<Atom> shown = match_names(before.shown, now.all(), dot,
                                          stamp.intent.kind == Intent::set_expiry ? &renewed : nullptr);
    if (stamp.adds_blindly() && !mutant("repeated-addition-lost"))
        write_again(shown, stamp.blind->elements, dot);
    std::vector<Atom> beside = still_beside(before, shown, dot);
    if (is_increment(stamp.intent.kind))
        divide_incremented(before, type, stamp.intent, dot, shown, beside, texts);
    if (!renewed.empty())
        change_beside(beside, renewed, [&](const Atom& field, std::vector<Atom>& of_field) {
            record_expiry(field, of_field, dot, texts);
        });
    if (type == ValueType::stream && shown.back().dot == dot)
        if (const auto sight = sight_of(shown.back(), before.head.writers, texts)) beside.push_back(*sight);
    append_collection(out, type, shown, beside, record);
}

bool fold_totals(std::string& out, std::string_view collection, const Dot& dot, const FoldTests& tests) {
    Atoms atoms(collection);
    if (!can_be_incremented(atoms.head.type)) return false;
    std::vector<Atom*> totals;
    for (Atom& shown : atoms.shown)
        if (shown.role == Atom::Role::total) totals.push_back(&shown);
    bool has_folded = false;
    change_beside(atoms.beside, totals, [&](Atom& total, std::vector<Atom>& parts) {
        has_folded |= fold_parts(total, parts, dot, tests);
    });
    if (has_folded) append_collection(out, atoms.head.type, atoms.shown, atoms.beside, atoms.head.record);
    return has_folded;
}

void visit_atoms(std::string_view collection, const std::function<void(const Atom&)>& visit) {
    const Atoms atoms(collection);
    for (const auto* some : {&atoms.shown, &atoms.beside})
        for (const Atom& atom : *some)
            if (atom.role != Atom::Role::total) visit(atom);
}

std::string_view collection_of_type(const Cell& cell, ValueType type) {
    for (const std::string_view collection : cell.collections)
        if (collection[0] == static_cast<char>(type)) return collection;
    return {};
}

std::string without_collection(std::string_view cell, ValueType type) {
    Cell rest = decode_valid_cell(cell);
    erase_from(rest.collections,
               [type](std::string_view bytes) { return bytes[0] == static_cast<char>(type); });
    std::string bytes;
    encode_cell(bytes, rest);
    return bytes;
}

JoinedCollection join_collections(const CollectionSide& local, const CollectionSide& incoming,
                                  const Cell& merged, size_t max_siblings, size_t* dropped) {
    const Atoms mine(local.collection), theirs(incoming.collection);
    const ValueType type = local.collection.empty() ? theirs.head.type : mine.head.type;
    JoinedCollection joined;
    std::vector<Atom> all = join_atoms(local, sorted_atoms(mine), incoming, sorted_atoms(theirs), joined);
    if (all.empty()) return joined;
    if (!joined.differs_from_local) {
        joined.bytes = local.collection;
        return joined;
    }
    if (!joined.differs_from_incoming) {
        joined.bytes = incoming.collection;
        return joined;
    }
    AtomChoice choice(type, max_siblings, merged, std::move(all));
    if (dropped != nullptr) *dropped += choice.dropped;
    const bool outgrown = (!local.collection.empty() && has_outgrown(type, mine.head.record)) ||
                          (!incoming.collection.empty() && has_outgrown(type, theirs.head.record));
    joined.bytes = std::move(choice).collection(outgrown);
    return joined;
}

}  // namespace torc
