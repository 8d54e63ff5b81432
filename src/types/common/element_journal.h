// Receives each change to a paged collection, for replication. Unlike records, pages can't be compared before
// and after a command.
//
// A collection with a journal (PageSet::journal) never leaves its pages by itself. Changes to a stream's
// counters are not reported.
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
    /// `before` is the replaced element, even if it has expired.
    virtual void put(const Element& element, const std::optional<Element>& before) = 0;
    /// A hash's field keeps its value and gets another expiry, which is its number.
    virtual void set_expiry(const Element& field) = 0;
    /// The element existed.
    virtual void erase(std::string_view name) = 0;

    // ---- lists and streams; a string "inserts" bytes over those at an offset
    virtual void insert(size_t index, const Element& element) = 0;
    virtual void erase_run(size_t index, size_t count) = 0;
    /// For the consumer groups of a stream (types/stream/group_journal.h).
    virtual GroupJournal& groups() = 0;
};

}  // namespace torc
