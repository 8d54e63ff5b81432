#include "repl/paged/element_history.h"

#include <algorithm>
#include <array>

#include "repl/collection/atom_choice.h"
#include "repl/collection/collection_parts.h"
#include "repl/collection/field_expiry.h"
#include "repl/collection/list_places.h"
#include "repl/collection/racing_groups.h"
#include "repl/versions/provisional_expiry.h"

namespace torc {
namespace {

using ChangeKind = ElementChange::Kind;

bool has_names(ValueType type) {
    return type != ValueType::list && type != ValueType::stream;
}

HistoryEntry stored_by(const Element& element, const Dot& dot) {
    return {{element, dot}, element.name.size() + element.value.size()};
}

/// The entry of an element after a put, an increment or a new expiry.
HistoryEntry entry_after(ValueType type, std::optional<HistoryEntry> old, const ElementChange& change,
                         const CellDelta& delta, Texts& texts) {
    if (change.kind == ChangeKind::expiry && delta.uses_new_forms && old && old->shown.dot != delta.dot) {
        old->shown.element = change.element;
        record_expiry(old->shown, old->beside, delta.dot, texts);
        return *std::move(old);
    }
    HistoryEntry entry = stored_by(change.element, delta.dot);
    if (change.kind == ChangeKind::expiry) entry.bytes += change.count;
    if (change.kind != ChangeKind::increment) return entry;
    std::vector<Atom> before;
    if (old && change.before) {
        old->shown.element = *change.before;
        before = std::move(old->beside);
        before.insert(before.begin(), old->shown);
    }
    const Intent intent = delta.uses_new_forms ? Intent::increment : Intent::increment_without_origin;
    count_increment(type, intent, std::move(before), entry.shown, entry.beside, texts);
    return entry;
}

}  // namespace

ElementHistory::ElementHistory(ValueType type, PageSet& pages) : type_(type), ledger_(type) {
    if (has_names(type))
        by_name_.emplace(std::string_view()).move_to_pages(pages);
    else
        in_order_.move_to_pages(pages);
}

ElementHistory::ElementHistory(const CollectionHead& head, uint64_t weight, PageSet& pages)
    : ElementHistory(head, weight, pages, ByteReader(head.dots)) {}

ElementHistory::ElementHistory(const CollectionHead& head, uint64_t weight, PageSet& pages, ByteReader state)
    : type_(head.type), ledger_(head, weight, state) {
    if (type_ == ValueType::stream) {
        of_counters_ = state.text();
        of_groups_ = state.text();
    }
    const std::string_view record = state.bytes(state.left());
    if (has_names(type_))
        by_name_.emplace(record, 0, &pages);
    else
        in_order_ = ListValue(record, &pages);
}

void ElementHistory::prefetch(const CollectedCell& head, PageSet& pages, std::string_view name) {
    using Entries = HashedPages<FieldPage>;
    if (has_names(head.type))
        Entries(pages, head.dots.substr(head.dots.size() - Entries::kRecordBytes)).prefetch(name);
}

void ElementHistory::write(std::string& out, std::string_view elements_record) {
    const DotList writers = ledger_.writers();
    entry_.clear();
    ledger_.save(entry_, writers);
    if (type_ == ValueType::stream) {
        append_text(entry_, of_counters_);
        append_text(entry_, of_groups_);
    }
    const std::array<std::string_view, 2> state = {entry_, record()};
    out.clear();
    append_frame(out, {.type = type_, .sum = ledger_.sum(), .writers = writers, .record = elements_record},
                 state);
}

std::string* ElementHistory::entry_in_state(std::string_view name) {
    if (type_ != ValueType::stream) return nullptr;
    if (name == Elements::kCounters) return &of_counters_;
    return name == Elements::kGroups ? &of_groups_ : nullptr;
}

void ElementHistory::add(const HistoryEntry& entry) {
    const std::string_view name = entry.shown.element.name;
    ledger_.enter(entry_, entry);
    if (by_name_)
        by_name_->put(name, entry_);
    else if (std::string* const in_state = entry_in_state(name))
        *in_state = entry_;
    else
        in_order_.push_back(entry_);
}

void ElementHistory::fill(size_t count, const std::function<HistoryEntry(size_t)>& entry_at) {
    if (!by_name_) {
        for (size_t i = 0; i < count; ++i) add(entry_at(i));
        return;
    }
    std::vector<HashField> fields(count);
    std::vector<size_t> starts(count + 1);  // in `bytes`
    std::string bytes;
    for (size_t i = 0; i < count; ++i) {
        const HistoryEntry entry = entry_at(i);
        ledger_.enter(entry_, entry);
        fields[i].name = entry.shown.element.name;
        starts[i + 1] = bytes.append(entry_).size();
    }
    for (size_t i = 0; i < count; ++i)
        fields[i].value = {bytes.data() + starts[i], starts[i + 1] - starts[i]};
    by_name_->fill_pages(fields);
}

std::optional<ElementHistory::Atoms> ElementHistory::atoms_of(std::span<const Element> elements) {
    Atoms atoms;
    atoms.shown.reserve(elements.size());
    ListCursor next = in_order_.from(0);
    for (const Element& element : elements) {
        std::string_view bytes;
        if (by_name_) {
            bytes = by_name_->find(element.name).value_or(HashField{}).value;
        } else if (const std::string* const in_state = entry_in_state(element.name)) {
            bytes = *in_state;
        } else if (!next.at_end()) {
            bytes = next.views_value() ? next.element() : atoms.texts.emplace_front(next.element());
            next.next();
        }
        HistoryEntry entry = ledger_.read(bytes, element.name);
        const std::string_view name = entry.shown.element.name;  // a list's element may have one here
        entry.shown.element = {name, element.value, element.number};
        atoms.shown.push_back(entry.shown);
        atoms.beside.insert(atoms.beside.end(), entry.beside.begin(), entry.beside.end());
    }
    if (!ledger_.is_sound()) return std::nullopt;
    return atoms;
}

// ---- single entries

std::optional<std::string_view> ElementHistory::bytes_of(std::string_view name) {
    if (const std::string* const in_state = entry_in_state(name)) return *in_state;
    const auto found = by_name_->find(name);
    return found ? std::optional(found->value) : std::nullopt;
}

std::optional<HistoryEntry> ElementHistory::read(std::string_view bytes, std::string_view name) {
    HistoryEntry entry = ledger_.read(bytes, name);
    if (!ledger_.is_sound()) return std::nullopt;
    return entry;
}

std::optional<HistoryEntry> ElementHistory::find(std::string_view name) {
    const auto bytes = bytes_of(name);
    return bytes ? read(*bytes, name) : std::nullopt;
}

void ElementHistory::replace(const HistoryEntry& entry) {
    const std::string_view name = entry.shown.element.name;
    if (const auto bytes = bytes_of(name)) ledger_.remove(*bytes, name);
    add(entry);
}

void ElementHistory::insert_at(size_t index, const HistoryEntry& entry) {
    ledger_.enter(entry_, entry);
    in_order_.insert(index, entry_);
}

// ---- a write

bool ElementHistory::apply(const CellDelta& delta) {
    const Dot& dot = delta.dot;
    Rng draw = places_drawn_by(dot);
    ByteReader from(delta.changes);
    bool fits = true;
    for (ElementChange change; fits && read_change(from, change);) {
        if (change.kind == ChangeKind::erase)
            fits = erase_all(read_erased_names(from, change.element.name));
        else if (change.kind == ChangeKind::insert)
            fits = insert(change, delta, draw);
        else if (change.kind == ChangeKind::erase_run)
            fits = erase_run(change.index, change.count);
        else if (std::string* const in_state = entry_in_state(change.element.name))
            put_in_state(*in_state, change, dot);
        else
            fits = put(change, delta);
    }
    return fits && from.ok() && ledger_.is_sound();
}

bool ElementHistory::put(const ElementChange& change, const CellDelta& delta) {
    if (!by_name_) return false;
    const std::string_view name = change.element.name;
    by_name_->update(name, [&](std::optional<std::string_view> present) {
        Texts texts;
        std::optional<HistoryEntry> old;
        if (present) old = ledger_.remove(*present, name);
        ledger_.enter(entry_, entry_after(type_, std::move(old), change, delta, texts));
        return std::string_view(entry_);
    });
    return true;
}

void ElementHistory::put_in_state(std::string& entry, const ElementChange& change, const Dot& dot) {
    HistoryEntry now = stored_by(change.element, dot);
    Texts texts;
    if (change.is_of_groups()) {
        now.bytes = change.count;
        const auto sight = change.count == 0 ? std::nullopt : sight_of(now.shown, ledger_.writers(), texts);
        if (sight) now.beside.push_back(*sight);
    }
    ledger_.remove(entry, change.element.name);
    ledger_.enter(entry, now);
}

bool ElementHistory::erase_all(std::span<const std::string_view> names) {
    const auto remove = [&](size_t index, std::string_view entry) { ledger_.remove(entry, names[index]); };
    return by_name_ && by_name_->erase_all(names, remove) == names.size();
}

bool ElementHistory::insert(const ElementChange& change, const CellDelta& delta, Rng& draw) {
    if (by_name_ || change.index > in_order_.size()) return false;
    const HistoryEntry added = stored_by(change.element, delta.dot);
    if (type_ == ValueType::stream)
        add(added);
    else
        insert_into_list(change.index, added, delta, draw);
    return true;
}

void ElementHistory::insert_into_list(size_t index, HistoryEntry added, const CellDelta& delta, Rng& draw) {
    Texts names;
    const auto atom_at = [&](size_t at) {
        std::optional<Atom> atom;
        if (at >= in_order_.size()) return atom;
        const ListCursor cursor = in_order_.from(at);
        keep_texts(atom.emplace(ledger_.read(cursor.element(), {}).shown), names);
        return atom;
    };
    const std::optional<Atom> left = index == 0 ? std::nullopt : atom_at(index - 1), right = atom_at(index);
    const Pushes pushes{.by_time = delta.is_in_split || AdditionMark::has(delta.expire_at_ms)};
    if (!place_run({&added.shown, 1}, left ? &*left : nullptr, right ? &*right : nullptr, pushes,
                   delta.uses_new_forms ? &names : nullptr, draw))
        return make_room_in_list(index, added, draw);
    added.bytes += added.shown.element.name.size();
    insert_at(index, added);
}

/// The neighbours get new places and the new dot too. The range doubles until there is room to spare (as in
/// order maintenance, Bender et al. 2002).
void ElementHistory::make_room_in_list(size_t index, const HistoryEntry& added, Rng& draw) {
    const size_t size = in_order_.size();
    const auto entry_at = [&](size_t at) { return ledger_.read(in_order_.from(at).element(), {}); };
    for (size_t reach = 1;; reach = 2 * reach + 1) {
        const size_t first = index - std::min(reach, index), end = std::min(index + reach, size);
        const auto before = first == 0 ? std::nullopt : std::optional(entry_at(first - 1).shown.place);
        const auto behind = end == size ? std::nullopt : std::optional(entry_at(end).shown.place);
        PlaceRoom room(before, behind, end - first + 1);
        if (!room.is_ample()) continue;
        for (size_t at = first; at <= end; ++at) {
            HistoryEntry entry = at == index ? added : ledger_.remove(in_order_.from(at).element(), {});
            entry.bytes -= std::exchange(entry.shown.element.name, {}).size();
            entry.shown.dot = added.shown.dot;
            entry.shown.place = room.next(draw);
            ledger_.enter(entry_, entry);
            if (at == index)
                in_order_.insert(at, entry_);
            else
                in_order_.replace(at, entry_);
        }
        return;
    }
}

bool ElementHistory::erase_run(size_t index, size_t count) {
    if (index >= in_order_.size() || count > in_order_.size() - index) return false;
    ListCursor cursor = in_order_.from(index);
    for (size_t i = 0; i < count; ++i) {
        if (i != 0) cursor.next();
        ledger_.remove(cursor.element(), {});
    }
    in_order_.erase(index, count);
    return true;
}

}  // namespace torc
