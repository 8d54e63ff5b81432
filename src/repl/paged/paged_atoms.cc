#include "repl/paged/paged_atoms.h"

#include <algorithm>
#include <bit>
#include <utility>
#include <vector>

#include "repl/collection/atom_choice.h"
#include "repl/collection/atom_codec.h"
#include "repl/collection/collection_parts.h"
#include "types/common/read_only_pages.h"
#include "types/stream/entry_element.h"

namespace torc {
namespace {

template <class T>
T present(std::optional<T> found) {
    if (!found) throw ReadOnlyPages::Missing{};
    return *std::move(found);
}

}  // namespace

AtomPosition position_of(ValueType type, const Atom& atom) {
    if (type == ValueType::list) return static_cast<uint64_t>(atom.place) ^ (uint64_t{1} << 63);
    if (type != ValueType::stream) return scan_place(atom.element.name);
    const auto id = entry_id(atom.element);
    return id ? AtomPosition{id->ms} << 64 | id->sequence : 0;
}

PagedAtoms::PagedAtoms(std::string_view head, PageSet& pages)
    : cell_(decode_valid_cell(head)),
      collection_(*read_collection(cell_.collections[0])),
      pages_(pages),
      history_(collection_, cell_weight(head), pages_.history) {
    if (type() == ValueType::hash) hash_.emplace(collection_.record, 0, &pages_.elements);
    if (type() == ValueType::set) set_.emplace(collection_.record, &pages_.elements);
    if (type() == ValueType::zset) zset_.emplace(collection_.record, &pages_.elements);
    if (type() == ValueType::list) list_.emplace(collection_.record, &pages_.elements);
    if (type() == ValueType::stream) stream_.emplace(collection_.record, &pages_.elements);
}

bool PagedAtoms::is_state(std::string_view name) const {
    return stream_ && (name == Elements::kCounters || name == Elements::kGroups);
}

// ---- reading

HistoryEntry PagedAtoms::entry_at(size_t index) {
    if (stream_) stream_cursor_ = stream_->at(index);
    const std::string_view name = stream_ ? element_of_entry(stream_cursor_.id(), {}, name_).name : "";
    return present(history_.read(history_.in_order().from(index).element(), name));
}

/// A galloping search, so that consecutive changes cost one probe each.
size_t PagedAtoms::search(size_t first, const std::function<bool(const Atom&)>& is_before) {
    size_t end = history_.in_order().size();
    for (size_t reach = 0; first < end; reach = std::min(2 * reach + 1, end)) {
        const size_t at = first + std::min(reach, (end - first) / 2);
        if (is_before(entry_at(at).shown))
            first = at + 1;
        else
            end = at;
    }
    return first;
}

void PagedAtoms::walk_names(AtomPosition from,
                            const std::function<bool(AtomPosition, HistoryEntry&)>& visit) {
    constexpr uint64_t kSortedAtOnce = 128;
    using Placed = std::pair<uint64_t, HashField>;
    if (from >= kScanPlaces) return;
    std::vector<Placed> fields;
    auto cursor = static_cast<uint64_t>(from);
    do {
        fields.clear();
        cursor = history_.by_name().scan(cursor, kSortedAtOnce, [&](const HashField& field) {
            fields.emplace_back(scan_place(field.name), field);
        });
        std::ranges::sort(fields, {}, &Placed::first);
        for (const auto& [place, field] : fields)
            if (HistoryEntry entry = present(history_.read(field.value, field.name)); !visit(place, entry))
                return;
    } while (cursor != 0);
}

void PagedAtoms::walk(AtomPosition from, const std::function<bool(AtomPosition, HistoryEntry&)>& visit) {
    if (!list_ && !stream_) return walk_names(from, visit);
    if (stream_ && from == 0)
        for (const std::string_view name : {Elements::kCounters, Elements::kGroups})
            if (HistoryEntry entry = present(history_.find(name)); !visit(0, entry)) return;
    index_ = search(0, [&](const Atom& atom) { return position_of(type(), atom) < from; });
    if (stream_) stream_cursor_ = stream_->at(index_);
    for (ListCursor dots = history_.in_order().from(index_); !dots.at_end(); dots.next(), ++index_) {
        const std::string_view name = stream_ ? element_of_entry(stream_cursor_.id(), {}, name_).name : "";
        HistoryEntry entry = present(history_.read(dots.element(), name));
        if (!visit(position_of(type(), entry.shown), entry)) return;
        if (stream_) stream_cursor_.next();
    }
}

AtomPosition PagedAtoms::walk_some(AtomPosition from, uint64_t max_bytes,
                                   const std::function<uint64_t(AtomPosition, HistoryEntry&)>& visit) {
    AtomPosition last = kLastAtomPosition, before = from;
    uint64_t bytes = 0;
    walk(from, [&](AtomPosition at, HistoryEntry& entry) {
        if (std::exchange(before, at) != at && bytes > max_bytes) {
            last = at - 1;
            return false;
        }
        // A stream's ids stand in its entries.
        bytes += kElementWeight + (stream_ ? entry.bytes : entry.shown.element.name.size());
        bytes += visit(at, entry);
        return true;
    });
    return last;
}

void PagedAtoms::read_value(HistoryEntry& entry) {
    Element& element = entry.shown.element;
    if (hash_) {
        const HashField field = present(hash_->find(element.name));
        element.value = field.value;
        element.number = static_cast<uint64_t>(field.expire_at_ms);
    } else if (set_) {
        if (!set_->contains(element.name)) throw ReadOnlyPages::Missing{};
    } else if (zset_) {
        element.number = std::bit_cast<uint64_t>(present(zset_->score(element.name)));
    } else if (list_) {
        if (std::exchange(next_in_list_, index_ + 1) == index_ && index_ != 0)
            list_cursor_.next();
        else
            list_cursor_ = list_->from(index_);
        element.value = list_cursor_.element();
    } else if (is_state(element.name)) {
        value_ = element.name == Elements::kGroups ? groups() : counters_of(*stream_);
        element.value = value_;
    } else {
        element.value = element_of_entry(stream_cursor_.id(), stream_cursor_.words(), value_).value;
    }
}

void PagedAtoms::read_ranks(size_t first, size_t end) const {
    if (zset_) zset_->walk(first, std::min(end, zset_->size()), false, [](std::string_view, double) {});
    if (hash_) hash_->read_expiry_ranks(first, end);
    if (stream_ && first == 0)
        for (const StreamGroup& group : stream_->groups().all()) group.read_indexes();
}

// ---- changing

std::optional<HistoryEntry> PagedAtoms::find(const Atom& atom) {
    std::optional<HistoryEntry> entry;
    if (list_ || (stream_ && !is_state(atom.element.name))) {
        const auto precedes = [this](const Atom& a, const Atom& b) { return element_before(type(), a, b); };
        index_ = search(index_, [&](const Atom& other) { return precedes(other, atom); });
        if (index_ < history_.in_order().size()) entry = entry_at(index_);
        if (entry && precedes(atom, entry->shown)) entry.reset();
    } else {
        entry = history_.find(atom.element.name);
    }
    was_found_ = entry.has_value();
    if (!entry) return entry;
    read_value(*entry);
    next_in_list_ = 0;
    found_.clear();
    keep_texts(entry->shown, found_);
    for (Atom& other : entry->beside) keep_texts(other, found_);
    return entry;
}

HistoryEntry PagedAtoms::entry_of_groups() {
    return present(history_.find(Elements::kGroups));
}

void PagedAtoms::put_value(const Element& element) {
    if (hash_)
        hash_->put(element.name, element.value, static_cast<int64_t>(element.number));
    else if (set_)
        set_->add(element.name, {});
    else if (zset_)
        zset_->put(element.name, std::bit_cast<double>(element.number));
    else if (list_)
        list_->insert(index_, element.value);
    else if (element.name == Elements::kCounters)
        set_counters(*stream_, element.value);
    else if (element.name == Elements::kGroups)
        stream_->groups().replace(element.value);
    else
        stream_->insert(index_, *entry_id(element), *words_of_entry(element));
}

void PagedAtoms::put(const HistoryEntry& entry) {
    const std::string_view name = entry.shown.element.name;
    const bool has_index = list_ || (stream_ && !is_state(name));
    if (has_index && was_found_) erase(name);
    put_value(entry.shown.element);
    if (has_index)
        history_.insert_at(index_++, entry);
    else
        history_.replace(entry);
}

void PagedAtoms::erase(std::string_view name) {
    if (!was_found_) return;
    if (hash_) hash_->erase(name);
    if (set_) set_->erase(name);
    if (zset_) zset_->erase(name);
    if (list_) list_->erase(index_);
    if (stream_) stream_->erase_run(index_, 1);
    list_ || stream_ ? history_.erase_run(index_, 1) : history_.erase(name);
}

std::string_view PagedAtoms::record() {
    if (hash_) return hash_->bytes();
    if (set_) return set_->bytes();
    if (zset_) return zset_->bytes();
    if (list_) return list_->bytes();
    raise_counters(*stream_);
    return stream_->bytes();
}

std::string PagedAtoms::head_of(Cell cell) {
    std::string head;
    encode_collection_head(head, cell, history_, record());
    return head;
}

std::string PagedAtoms::released_head() {
    std::string head;
    Cell cell = cell_;
    encode_collection_head(head, cell, history_, stream_ ? stream_->released_bytes() : collection_.record);
    return head;
}

// ---- checking

void PageCheck::step(std::string_view head, PageSet& pages, uint64_t max_bytes) {
    PagedAtoms atoms(head, pages);
    size_t elements = elements_;
    uint64_t sum = sum_;
    const AtomPosition last = atoms.walk_some(next_, max_bytes, [&](AtomPosition, HistoryEntry& entry) {
        atoms.read_value(entry);
        for_each_atom(entry, [&sum](const Atom& atom) { sum ^= sum_of(atom); });
        ++elements;
        return entry.bytes;
    });
    atoms.read_ranks(elements_, elements);
    if (last == kLastAtomPosition && sum != atoms.sum()) throw ReadOnlyPages::Missing{};
    elements_ = elements;
    sum_ = sum;
    is_done_ = last == kLastAtomPosition;
    next_ = last + 1;
}

}  // namespace torc
