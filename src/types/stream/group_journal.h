// Is told each change of the consumer groups of a stream in pages, in order, so that replicas can repeat it
// (types/common/element_journal.h).
//
// On the command's thread. Views live until the call returns.
#pragma once

#include <cstdint>
#include <string_view>

#include "types/stream/pending_entries.h"
#include "types/stream/stream_consumer.h"

namespace torc {

class StreamGroups;

class GroupJournal {
  public:
    virtual ~GroupJournal() = default;

    /// Comes before a group is taken out, added or removed: `groups` may change next.
    virtual void may_change(const StreamGroups& groups) = 0;

    /// The group was added, or put back with this position.
    virtual void put_group(std::string_view group, StreamId last_id, int64_t entries_read) = 0;
    /// Its consumers and pending entries go with it, and are not told.
    virtual void erase_group(std::string_view group) = 0;
    virtual void add_consumer(std::string_view group, std::string_view name, uint32_t number) = 0;
    /// The consumer has no pending entries any more.
    virtual void erase_consumer(std::string_view group, uint32_t number) = 0;
    virtual void set_times(std::string_view group, const StreamConsumer& consumer) = 0;
    virtual void give(std::string_view group, const PendingEntry& entry) = 0;
    virtual void acknowledge(std::string_view group, StreamId id) = 0;
};

}  // namespace torc
