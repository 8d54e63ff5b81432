// The records that say which entry of its group a copy has reached (docs/internals/disk-formats.md).
//
// An entry's position is logged in the same frame as its changes. One record for the whole group would need a
// lock that all commands share, so each shard has its own, and the highest counts. The records lie among the
// pages, where nothing that walks or counts keys meets them, and they stay in memory.
//
// Thread rule: any thread, under the shard's lock.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "consensus/position.h"
#include "engine/store.h"

namespace torc {

struct StoredPosition {
    GroupId group = 0;
    uint32_t generation = 0;  // Promise::generation
    Position position;
    int64_t time_ms = 0;  // SharedGroup::time_ms

    /// In place of a number: the copy has a part of an entry, and must be given up.
    static constexpr uint64_t kBroken = UINT64_MAX;
};

/// The shard that takes a group's position if the entry changes no key.
inline ShardId first_shard_of(GroupId group) {
    return group == kGroupOfAllShards ? ShardId{0} : static_cast<ShardId>(group);
}

/// `shard` must be one of the group.
void store_position(Store& store, WriteBatch& batch, NodeId self, ShardId shard,
                    const StoredPosition& position);

/// Takes the name and the value of a page. Returns nothing unless it is a position that this node has stored.
std::optional<StoredPosition> parse_position_record(std::string_view name, std::string_view value,
                                                    NodeId self);

struct LoadedPositions {
    std::vector<StoredPosition> records;  // any number for each group
    std::vector<GroupId> unreadable;      // groups with a record that is damaged
};
/// At the start. It blocks on the disk, and takes the locks itself. Records of another node are left out:
/// they come from a backup.
LoadedPositions load_positions(Store& store, NodeId self);

}  // namespace torc
