// Keeps the keys in tables out of the DueIndexes until their time has come. A table lists its own due times.
// After a merge this class drops the merged keys' references, and it notes a key again when the expirer or
// the reaper asks for more work. So a cold key with a TTL, or a cold tombstone, takes no memory.
//
// Thread rule: its worker's, with no shard lock held. It serves that worker's share of the shards.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <unordered_map>
#include <vector>

#include "engine/table/table_cursor.h"
#include "node/peers/peer_layer.h"

namespace torc {

class TableDues {
  public:
    enum Kind : uint8_t { kExpiries, kTombstones };

    explicit TableDues(PeerLayer& peers) : peers_(peers) {}

    /// True if the shard's table may have a key of this kind that is due by `until_ms`, and not yet noted.
    bool has_due(ShardId shard, Kind kind, int64_t until_ms) const;
    /// Some of those keys will be in the shard's DueIndex, and in memory, a tick or two later.
    void want(ShardId shard, Kind kind, int64_t until_ms);
    /// After the calls of want() in each tick.
    void on_timer();

  private:
    struct Cursors {
        uint64_t first_generation = 0;  // of the table that the node started with, which may lack due times
        uint64_t generation = 0;
        std::array<std::optional<TableDueCursor>, 2> of_kind;  // taken out while a job reads it
    };
    struct Reading {
        ShardId shard = 0;
        Kind kind = kExpiries;
        int64_t until_ms = 0;
        uint64_t generation = 0;
        TableDueCursor cursor;
    };
    struct Job {
        std::vector<Reading> readings;
        std::atomic<bool> is_finished{false};
    };

    void follow_merges();
    static void read(CellStore cells, Job& job);

    PeerLayer& peers_;
    std::unordered_map<ShardId, Cursors> shards_;
    std::vector<Reading> wanted_;
    std::shared_ptr<Job> job_;  // null: none is under way
};

}  // namespace torc
