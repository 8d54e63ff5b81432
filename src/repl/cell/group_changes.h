// The changes of one write to a stream's consumer groups, as part of a delta (cell_delta.h), in the form that
// nodes before bus version 9 send and accept. Pending entries are told one by one. The rest, the groups'
// *outline*, is compared before and after, which costs time for each consumer. group_edits.h has the form
// without that cost.
//
//   [varint: bytes of the outline][text: steps from the one before, byte_difference.h][its hash 8]
//   and then any of
//   [0][text: name]                                              the group that the following are of
//   [1][id 16][given out at 8][times given out 8][consumer 4]
//   [2][id 16]                                                   is pending no more
//
// Thread rule: the thread of the stream's pages, whose exceptions pass through.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "types/stream/group_journal.h"
#include "types/stream/stream_groups.h"

namespace torc {

class GroupChanges final : public GroupJournal {
  public:
    void may_change(const StreamGroups& groups) override;
    void give(std::string_view group, const PendingEntry& entry) override;
    void acknowledge(std::string_view group, StreamId id) override;
    // The outline shows these.
    void put_group(std::string_view, StreamId, int64_t) override {}
    void erase_group(std::string_view) override {}
    void add_consumer(std::string_view, std::string_view, uint32_t) override {}
    void erase_consumer(std::string_view, uint32_t) override {}
    void set_times(std::string_view, const StreamConsumer&) override {}

    /// Empty when nothing has changed.
    std::string encode(const StreamGroups& now) const;
    void clear();

  private:
    void begin(std::string_view group, bool is_acknowledged, StreamId id);

    std::optional<std::string> outline_before_;
    std::string pending_;
    std::optional<std::string> last_group_;
};

/// False if the changes are malformed or weren't made of these groups. The pages' changes must then be
/// dropped.
bool replay_group_changes(StreamGroups& groups, std::string_view changes);

}  // namespace torc
