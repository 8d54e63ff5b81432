// The walks of a cluster node. They cover the shards that the client's node has assigned to this one, or else
// those of which this node is the shown_owner(). SCAN's cursor is a ScanCursor.
//
// Thread rule: the worker's thread.
#pragma once

#include "cluster/wire/scan_cursor.h"
#include "keyspace/key_walk.h"

namespace torc {

class CellWalk final : public KeyWalk {
  public:
    using KeyWalk::KeyWalk;

    /// Call this before each command.
    void begin() { first_shard_.reset(); }
    uint64_t size() const override;
    uint64_t expires() const override;
    std::optional<std::string_view> random_key() override { return draw_among(size()); }
    bool lists(ShardId shard) const override { return keys_in(shard) != 0; }
    void check_damage(const NamedKey& key) const override;
    void check_lost(std::span<const LogAddress> records) const override;

  private:
    uint64_t keys_in(ShardId shard) const override;
    uint64_t scan_step(uint64_t cursor, const Visit& visit) override;
    std::optional<std::string_view> draw_key(ShardId shard) override;
    std::optional<ScanCursor> step_from(ScanCursor at, const Visit& visit);
    bool covers(ShardId shard) const;
    unsigned next_to_walk(unsigned slot, bool passes_others) const;

    std::optional<ShardId> first_shard_;  // of the command's cursor, once it has made a step
};

}  // namespace torc
