// Is told of each change in a collection that is in pages: there the value before and after a command can't
// be compared, as records are. Replicas learn from it what a write has done.
//
// A collection whose pages have a journal (PageSet::journal) doesn't leave them by itself. A stream's
// counters are not told.
//
// Views live until the call returns. On the command's thread.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include "types/common/element.h"

namespace torc {

class GroupJournal;

class ElementJournal {
  public:
    virtual ~ElementJournal() = default;

    // ---- hashes, sets and sorted sets
    /// `before`: what had this name, expired or not.
    virtual void put(const Element& element, const std::optional<Element>& before) = 0;
    /// A hash's field keeps its value and gets another expiry, which is its number.
    virtual void set_expiry(const Element& field) = 0;
    /// Of an element that was there.
    virtual void erase(std::string_view name) = 0;

    // ---- lists and streams; a string "inserts" bytes over those at an offset
    virtual void insert(size_t index, const Element& element) = 0;
    virtual void erase_run(size_t index, size_t count) = 0;
    /// For the consumer groups of a stream (types/stream/group_journal.h).
    virtual GroupJournal& groups() = 0;
};

}  // namespace torc
