// The changes of one write to a stream's consumer groups, edit by edit, as part of a delta (cell_delta.h).
// Only nodes of bus version 9 know this form; group_changes.h has the one for a cluster with older members.
//
//   [0][text: name]                               selects the group, and adds it if needed
//   [1][last id][entries read 8]
//   [2]                                           removes the group
//   [3][text: name][number]                       adds a consumer
//   [4][number]                                   removes a consumer
//   [5][number][seen at][active at plus 1]
//   [6][id][given out at][times given out][number]
//   [7][id]                                       is pending no more
//
// Numbers without a size are varints, and an id is two of them.
//
// Thread rule: the thread of the stream's pages, whose exceptions pass through.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "types/stream/group_journal.h"
#include "types/stream/stream_groups.h"

namespace torc {

class GroupEdits final : public GroupJournal {
  public:
    void may_change(const StreamGroups& /*groups*/) override {}
    void put_group(std::string_view group, StreamId last_id, int64_t entries_read) override;
    void erase_group(std::string_view group) override;
    void add_consumer(std::string_view group, std::string_view name, uint32_t number) override;
    void erase_consumer(std::string_view group, uint32_t number) override;
    void set_times(std::string_view group, const StreamConsumer& consumer) override;
    void give(std::string_view group, const PendingEntry& entry) override;
    void acknowledge(std::string_view group, StreamId id) override;

    /// Empty when nothing has changed.
    std::string_view bytes() const { return edits_; }
    void clear();

    enum class Tag : uint8_t {
        group,
        position,
        erase_group,
        add_consumer,
        erase_consumer,
        times,
        give,
        acknowledge
    };

  private:
    void begin(std::string_view group, Tag tag);

    std::string edits_;
    std::optional<std::string> last_group_;
};

/// False if the edits are malformed or don't fit these groups. The pages' changes must then be dropped.
bool replay_group_edits(StreamGroups& groups, std::string_view edits);
/// Repeats on `journal` the calls that recorded the edits, except may_change(). False if they are malformed.
bool read_group_edits(std::string_view edits, GroupJournal& journal);

}  // namespace torc
