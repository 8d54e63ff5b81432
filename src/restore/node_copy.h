// One node's data directory, opened for reading its records. The index is in memory, and the values stay on
// disk.
//
// One thread. No other uses the store, so nothing here takes a shard's lock.
#pragma once

#include <array>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "consensus/position.h"
#include "engine/store.h"

namespace torc {

class NodeCopy;

/// A key's record on one node.
struct KeyCopy {
    NodeCopy* node = nullptr;
    DbId db = 0;  // physical
    SlotId slot = 0;
    ValueType type{};
    std::string value;
    int64_t expire_at_ms = kNoExpiry;
    bool is_damaged = false;
};

class NodeCopy {
  public:
    /// Opening writes a few small files into the directory.
    static Result<std::unique_ptr<NodeCopy>> open(const std::string& directory, NodeId id);

    NodeId id() const { return id_; }
    Store& store() { return *store_; }
    /// The number by which clients selected this physical database.
    unsigned logical_db(DbId physical) const { return logical_[physical]; }
    /// Describes data that is lost together with the names of its keys, so that older values may show. Empty
    /// if there is none.
    const std::string& loss() const { return loss_; }

    /// Visits every key once, reading the files from end to end. The view is valid during the call. An error
    /// from `visit` ends the walk. `progress`: 0 to 1.
    using Visit = std::function<Result<void>(const RecordView&)>;
    Result<void> walk(const Visit& visit, const std::function<void(double)>& progress);
    KeyCopy copy_of(const RecordView& record);
    /// A record that can't be read counts as a damaged one of this key.
    std::optional<KeyCopy> find(DbId db, SlotId slot, std::string_view name);

    /// The last entry of the group that this copy has. Zero if it has none since that epoch of the ring, and
    /// nothing if the copy is unusable.
    std::optional<Position> position(GroupId group, uint64_t since_epoch) const;

  private:
    NodeCopy(std::unique_ptr<Store> store, NodeId id) : store_(std::move(store)), id_(id) {}

    void read_positions();
    Result<void> walk_segment(const SegmentInfo& segment, const Visit& visit);
    Result<void> walk_table(ShardId shard, const Visit& visit);

    struct GroupCopy {
        uint32_t generation = 0;
        bool is_broken = false;
        Position position;
    };

    std::unique_ptr<Store> store_;
    NodeId id_;
    std::array<unsigned, 256> logical_{};
    std::vector<GroupCopy> groups_ = std::vector<GroupCopy>(kGroups);
    std::string loss_;
};

}  // namespace torc
