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
#include "engine/key_cursor.h"
#include "keyspace/stored_pages.h"
#include "tools/restore/shard_weights.h"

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
    PageCopies repaired_pages = {};  // they replace those of the node
};

/// Faults that a node's large values may have although their records are intact.
struct PossibleFaults {
    bool torn_values = false;         // keyspace/cells/torn_values.h
    bool broken_sorted_sets = false;  // keyspace/cells/sorted_set_repair.h
};

class NodeCopy {
  public:
    /// Opening writes a few small files into the directory. Only keys of these shards may be asked for.
    static Result<std::unique_ptr<NodeCopy>> open(const std::string& directory, ShardRange shards = {},
                                                  PossibleFaults faults = {});

    const PossibleFaults& possible_faults() const { return faults_; }
    Store& store() { return *store_; }
    /// The number by which clients selected this physical database.
    unsigned logical_db(DbId physical) const { return logical_[physical]; }
    /// Describes data that is lost together with the names of its keys, so that older values may show. Empty
    /// if there is none.
    const std::string& loss() const { return loss_; }

    /// Visits every key once, in the order of the files. The view is valid during the call. A failed read or
    /// an error from `visit` ends the walk. `progress`: 0 to 1.
    using Visit = std::function<Result<void>(const RecordView&)>;
    Result<void> walk(const Visit& visit, const std::function<void(double)>& progress);
    KeyCopy copy_of(const RecordView& record);
    /// A record that can't be read counts as a damaged one of this key.
    std::optional<KeyCopy> find(DbId db, SlotId slot, std::string_view name);

  private:
    NodeCopy(std::unique_ptr<Store> store, ShardRange shards, PossibleFaults faults)
        : store_(std::move(store)), shards_(shards), faults_(faults) {}

    struct IndexedKeys {
        std::vector<RecordView> in_memory;  // those that the store has rebuilt from deltas
        /// The addresses of the others, by their places in the log. Each is an offset in LogAddress::kUnit.
        std::vector<std::vector<uint32_t>> places;
    };

    IndexedKeys list_index();
    Result<void> walk_log(const Visit& visit, const std::function<void(double)>& progress);
    Result<void> read_noted(KeyCursor& cursor, const Visit& visit);
    Result<void> walk_table(ShardId shard, const Visit& visit);

    std::unique_ptr<Store> store_;
    ShardRange shards_;
    PossibleFaults faults_;
    std::array<unsigned, 256> logical_{};
    std::string loss_;
};

}  // namespace torc
