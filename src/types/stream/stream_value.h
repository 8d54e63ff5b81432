// A stream as its key's record holds it: its entries by rising id, which are a list (types/list/list_value.h)
// and thus in pages when they are many; behind them the consumer groups and the stream's counters.
//
//   [list of entries][names of fields, see stream_names.h][groups, see stream_groups.h]
//   [base 8, only with the compact coding][last id 16][highest deleted id 16][entries added 8]
//   [bytes of groups 4][bytes of names 2, plus 2^15 with the compact coding]
//
// Entries are as in entry_coding.h. Names get a set when two entries in succession have them.
//
// Thread rule: one thread. Views of entries live until the next change.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "types/common/stream_id.h"
#include "types/list/list_value.h"
#include "types/stream/entry_coding.h"
#include "types/stream/stream_groups.h"

namespace torc {

/// One entry and its place, for walking either way; cheap to copy.
class StreamCursor {
  public:
    StreamCursor() = default;  // at the end
    bool at_end() const { return at_.at_end(); }
    StreamId id() const { return coding_.id_of(at_.element()); }
    /// Names and values in turn. The views live until this cursor reads other words or is destroyed.
    std::vector<std::string_view> words() const;
    /// Replaces `all` by the words, which saves an allocation for each entry of a walk.
    void read_words(std::vector<std::string_view>& all) const {
        coding_.read(at_.element(), names_, all, unpacked_);
    }
    void next() { at_.next(); }

  private:
    friend class StreamValue;
    StreamCursor(const ListCursor& at, std::string_view names, const EntryCoding& coding)
        : at_(at), names_(names), coding_(coding) {}

    ListCursor at_;
    std::string_view names_;
    EntryCoding coding_;
    mutable std::string unpacked_;
};

class StreamValue {
  public:
    /// `record` must outlive this value. A paged record needs `pages`.
    explicit StreamValue(std::string_view record = {}, PageSet* pages = nullptr);

    /// The bytes for the key's record. Valid until the next call. Groups that were taken out must not
    /// be used afterwards.
    std::string_view bytes();
    /// The record for a copy of the pages that is sent to a released version. No page changes.
    std::string_view released_bytes();

    size_t size() const { return entries_.size(); }
    StreamId last_id() const { return last_id_; }
    StreamId highest_deleted_id() const { return highest_deleted_id_; }
    uint64_t entries_added() const { return entries_added_; }
    void set_last_id(StreamId id) { last_id_ = id; }
    void set_highest_deleted_id(StreamId id) { highest_deleted_id_ = id; }
    void set_entries_added(uint64_t count) { entries_added_ = count; }

    /// The first entry with this id or a higher one; backwards: or a lower one.
    StreamCursor from(StreamId id, bool backwards = false) const;
    /// As from(), with a guess of the entry's index. A right guess saves the search.
    StreamCursor from_near(StreamId id, uint64_t before) const;
    /// The number of entries with lower ids.
    size_t index_of(StreamId id) const;
    StreamCursor at(size_t index) const { return {entries_.from(index), names(), coding_}; }
    StreamCursor first() const { return at(0); }
    StreamCursor last() const { return from(StreamId::highest(), true); }
    bool contains(StreamId id) const;

    /// `id` must be above last_id(), and replaces it.
    void append(StreamId id, std::span<const std::string_view> words);
    /// `index` must keep the ids sorted. The counters don't change.
    void insert(size_t index, StreamId id, std::span<const std::string_view> words);
    bool erase(StreamId id);
    /// Removes the `count` oldest entries. (That doesn't count as deleted.)
    void erase_oldest(size_t count) { erase_run(0, count); }
    /// As erase_oldest(), starting at `index`.
    void erase_run(size_t index, size_t count);

    StreamGroups& groups() { return groups_; }
    const StreamGroups& groups() const { return groups_; }

    bool wants_pages() const;
    /// The entries keep the plain coding, as on a cluster.
    void move_to_pages(PageSet& pages);
    /// Null unless it is in pages.
    PageSet* pages() const { return entries_.pages(); }
    /// For a single node, whose pages never cross the bus.
    void move_to_compact_pages(PageSet& pages);
    /// Becomes one record again when little is left.
    void leave_pages();

  private:
    std::string_view write_record();
    bool is_before(size_t index, StreamId id) const {
        return coding_.id_of(entries_.from(index).element()) < id;
    }
    /// Appends all entries to `list` in this coding.
    void recode(ListValue& list, const EntryCoding& coding) const;
    std::string_view names() const { return changed_names_ ? std::string_view(*changed_names_) : names_; }
    /// Returns the number of the words' set of names, or 0 if there is none.
    size_t set_of_names(std::span<const std::string_view> words);

    ListValue entries_;
    EntryCoding coding_;
    ElementJournal* journal_ = nullptr;
    StreamId last_id_, highest_deleted_id_;
    uint64_t entries_added_ = 0;
    std::string_view names_;
    StreamGroups groups_;
    std::unique_ptr<std::string> changed_names_;  // on the heap, so that cursors survive a move
    std::string record_;
};

}  // namespace torc
