// The elements of a cell in pages (paged_cell.h) with their dots, in an order that is the same on every
// replica: for repair, which compares two copies range by range and changes single elements.
//
//   position   hash, set, sorted set: scan_place() of the name. List: the element's place. Stream: the
//   entry's
//              id; its counters and groups are at 0. Several elements may share one
//
// Thread rule: the thread of the pages, whose exceptions pass through. Throws ReadOnlyPages::Missing when
// elements and dots don't match.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "repl/paged/element_history.h"
#include "repl/paged/paged_cell.h"
#include "types/hash/set_value.h"
#include "types/stream/stream_value.h"
#include "types/zset/zset_value.h"

namespace torc {

using AtomPosition = Wide;
inline constexpr AtomPosition kLastAtomPosition = ~AtomPosition{0};

AtomPosition position_of(ValueType type, const Atom& atom);

/// Calls visit(const Atom&) for each written atom. Totals are left out, since they are derived.
template <class Visit>
void for_each_atom(const HistoryEntry& entry, const Visit& visit) {
    if (entry.shown.role != Atom::Role::total) visit(entry.shown);
    for (const Atom& atom : entry.beside) visit(atom);
}

class PagedAtoms {
  public:
    /// `head`: of a collection; it must outlive this.
    PagedAtoms(std::string_view head, PageSet& pages);

    ValueType type() const { return collection_.type; }
    const Cell& cell() const { return cell_; }
    /// The sum that the head records.
    uint64_t sum() const { return collection_.sum; }

    /// Visits entries until `visit` returns false. An entry is valid during the call, and has no value before
    /// read_value().
    void walk(AtomPosition from, const std::function<bool(AtomPosition, HistoryEntry&)>& visit);
    /// Reads the value of the entry that is being visited.
    void read_value(HistoryEntry& entry);
    /// Visits whole positions from `from` on, until about `max_bytes` have been read. `visit` returns the
    /// bytes that it has read itself. Returns the last position that is done with.
    AtomPosition walk_some(AtomPosition from, uint64_t max_bytes,
                           const std::function<uint64_t(AtomPosition, HistoryEntry&)>& visit);
    /// Reads the pages for these ranks in the order of a sorted set or of a hash's expiries, and with rank 0
    /// those of a stream's indexes. Walks and values don't need them.
    void read_ranks(size_t first, size_t end) const;

    /// The element that this atom belongs to, with its value; valid until the next find(). The entries of a
    /// list or stream must be asked for in their order, and before any walk.
    std::optional<HistoryEntry> find(const Atom& atom);
    /// Like find() for a stream's groups, but without the value, which may lie in pages.
    HistoryEntry entry_of_groups();
    std::string groups() const { return stream_->groups().whole(); }
    /// These replace or erase the entry of the last find(). A stream's counters and groups can't be erased.
    void put(const HistoryEntry& entry);
    void erase(std::string_view name);

    uint64_t weight() const { return history_.ledger().weight(); }
    /// The head of `cell` with the collection as it is now, which must not be empty.
    std::string head_of(Cell cell);
    /// The head under which a released version can read these pages. No page changes.
    std::string released_head();

  private:
    bool is_state(std::string_view name) const;
    void walk_names(AtomPosition from, const std::function<bool(AtomPosition, HistoryEntry&)>& visit);
    HistoryEntry entry_at(size_t index);
    /// The first index from `first` on whose entry isn't before what is sought.
    size_t search(size_t first, const std::function<bool(const Atom&)>& is_before);
    void put_value(const Element& element);
    std::string_view record();

    Cell cell_;
    CollectionHead collection_;
    CellPages pages_;
    ElementHistory history_;
    // Only the member of the collection's type is set.
    std::optional<HashValue> hash_;
    std::optional<SetValue> set_;
    std::optional<ZsetValue> zset_;
    std::optional<ListValue> list_;
    std::optional<StreamValue> stream_;

    size_t index_ = 0;  // of the entry that is being visited, or was looked for
    bool was_found_ = false;
    ListCursor list_cursor_;
    size_t next_in_list_ = 0;  // the index behind that cursor; 0: there's none
    StreamCursor stream_cursor_;
    std::string name_, value_;
    Texts found_;
};

/// Checks in steps that a collection's pages match its head.
class PageCheck {
  public:
    /// Reads about `max_bytes`. Throws as PagedAtoms does, and the step can then be repeated.
    void step(std::string_view head, PageSet& pages, uint64_t max_bytes);
    bool is_done() const { return is_done_; }

  private:
    AtomPosition next_ = 0;
    size_t elements_ = 0;
    uint64_t sum_ = 0;
    bool is_done_ = false;
};

}  // namespace torc
