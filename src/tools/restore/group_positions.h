// The last entry of each consensus group that one node's copy has. One thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

#include "consensus/position.h"
#include "keyspace/entries/position_records.h"

namespace torc {

class GroupPositions {
  public:
    /// A group's records are spread over its shards, which may be added in any order.
    void add(const LoadedPositions& loaded) {
        for (const StoredPosition& record : loaded.records) {
            GroupCopy& group = groups_[record.group];
            if (record.generation < group.generation) continue;
            if (record.generation > group.generation)
                group = {record.generation, false, group.is_unreadable, {}};
            group.is_broken |= record.position.number == StoredPosition::kBroken;
            group.position = std::max(group.position, record.position);
        }
        for (const GroupId group : loaded.unreadable) groups_[group].is_unreadable = true;
    }

    /// Zero if the copy has no entry since that epoch of the ring, and nothing if the copy is unusable.
    std::optional<Position> of(GroupId group, uint64_t since_epoch) const {
        const GroupCopy& copy = groups_[group];
        if (copy.is_broken || copy.is_unreadable) return std::nullopt;
        return copy.position.term.epoch < since_epoch ? Position{} : copy.position;
    }

  private:
    struct GroupCopy {
        uint32_t generation = 0;
        bool is_broken = false, is_unreadable = false;
        Position position;
    };
    std::vector<GroupCopy> groups_ = std::vector<GroupCopy>(kGroups);
};

}  // namespace torc
