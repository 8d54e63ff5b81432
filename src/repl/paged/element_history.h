// The dots of a collection in pages (paged_cell.h), in pages as well: for each element an entry
// (history_ledger.h). Those of a hash, a set or a sorted set are the values of a hash with the same names;
// those of a list or a stream are a list in the same order. So a change costs a page here, too.
//
// The rules are those of a whole collection (collection.h), except that a stored value gets a new dot even if
// it is unchanged. They depend only on a delta's changes, so a replica computes the same dots and places as
// its coordinator.
//
//   state   [ledger][a stream's entries for counters and groups, as texts][record of the entries]
//
// Thread rule: the thread of the pages, whose exceptions pass through.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/random/rng.h"
#include "repl/cell/cell_delta.h"
#include "repl/collection/collected_cell.h"
#include "repl/collection/element_total.h"
#include "repl/paged/history_ledger.h"
#include "types/hash/hash_value.h"
#include "types/list/list_value.h"

namespace torc {

class ElementHistory {
  public:
    /// Creates an empty history in new pages.
    ElementHistory(ValueType type, PageSet& pages);
    /// `head`: has the state in the place of its dots, and must outlive this.
    ElementHistory(const CollectionHead& head, uint64_t weight, PageSet& pages);

    /// Hints (PageSet::prefetch) at the entry of an element of a hash, a set or a sorted set. Does nothing
    /// for other types. `head` has the state in the place of its dots.
    static void prefetch(const CollectedCell& head, PageSet& pages, std::string_view name);

    /// Gives an empty history the entries of all elements, in their order. The names must outlive the call.
    void fill(size_t count, const std::function<HistoryEntry(size_t)>& entry_at);
    /// Returns false if the delta's changes don't fit the history.
    bool apply(const CellDelta& delta);

    struct Atoms {
        std::vector<Atom> shown, beside;
        Texts texts;
    };
    /// Pairs all elements of the collection with their dots. Returns nothing if they don't match the history.
    std::optional<Atoms> atoms_of(std::span<const Element> elements);

    // Single entries, for repair (paged_atoms.h). The atoms beside an entry point into its page.

    /// The entries' bytes: of a hash, set or sorted set, and of a list or stream.
    const HashValue& by_name() const { return *by_name_; }
    const ListValue& in_order() const { return in_order_; }
    /// Returns nothing if the bytes are malformed.
    std::optional<HistoryEntry> read(std::string_view bytes, std::string_view name);
    /// Finds an entry by name. In a stream, only the counters and groups have names.
    std::optional<HistoryEntry> find(std::string_view name);
    void replace(const HistoryEntry& entry);
    void insert_at(size_t index, const HistoryEntry& entry);
    /// False when there are no such entries.
    bool erase(std::string_view name) { return erase_all({&name, 1}); }
    bool erase_run(size_t index, size_t count);

    const HistoryLedger& ledger() const { return ledger_; }
    /// The record that names the pages of the entries.
    std::string_view record() { return by_name_ ? by_name_->bytes() : in_order_.bytes(); }
    ValueType record_type() const { return by_name_ ? ValueType::hash : ValueType::list; }
    /// Replaces `out` by the collection as a cell has it, around the record that commands see.
    void write(std::string& out, std::string_view elements_record);

  private:
    ElementHistory(const CollectionHead& head, uint64_t weight, PageSet& pages, ByteReader state);

    /// Where a stream's counters or groups have their entry; null for all else.
    std::string* entry_in_state(std::string_view name);
    std::optional<std::string_view> bytes_of(std::string_view name);
    void add(const HistoryEntry& entry);
    bool erase_all(std::span<const std::string_view> names);
    bool put(const ElementChange& change, const CellDelta& delta);
    void put_in_state(std::string& entry, const ElementChange& change, const Dot& dot);
    bool insert(const ElementChange& change, const CellDelta& delta, Rng& draw);
    void insert_into_list(size_t index, HistoryEntry added, const CellDelta& delta, Rng& draw);
    void make_room_in_list(size_t index, const HistoryEntry& added, Rng& draw);

    ValueType type_;
    HistoryLedger ledger_;
    std::optional<HashValue> by_name_;
    ListValue in_order_;
    std::string of_counters_, of_groups_;
    std::string entry_;  // the one that is being written
};

}  // namespace torc
