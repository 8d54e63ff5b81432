// The keys of this node's copy that have changed since Redis replicas were last sent changes.
//
// A key has one entry, however often it changes: its newest cell. For a value in pages that is only the head,
// so the entry also keeps the head that the replicas have, and the deltas since.
//
// Thread rule: a key's entry is guarded by its shard's lock. The counts may be read from any thread.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "export/frozen_value.h"
#include "keyspace/cells/cell_observer.h"

namespace torc {

struct ChangedCell {
    std::string cell;    // empty: the node has none any more
    std::string base;    // the head that the replicas have; empty: they need the whole value
    std::string deltas;  // each behind its length. A merge leaves a gap between them
    SlotId slot = 0;
    bool was_paged = false;              // at some time since the entry was made
    std::optional<FrozenValue> pages{};  // in a ChangeBatch, if `cell` is a head
};

class ChangeJournal final : public CellObserver {
  public:
    /// The entries of one shard, by cell name.
    struct Shard {
        std::unordered_map<std::string, ChangedCell> cells;
        std::vector<ChangedCell*> paged;  // those with `was_paged`
        uint64_t bytes = 0;
    };

    /// The journal overflows above `max_bytes`, unless that is 0.
    explicit ChangeJournal(const std::atomic<int64_t>& max_bytes) : max_bytes_(max_bytes) {}

    void on_change(const KeyRef& key, std::string_view before, std::string_view after) override;
    void on_delta(const KeyRef& key, std::string_view delta) override;

    /// A snapshot has read the key. If the key has an entry, replicas now differ in the version they have.
    void forget_base(ShardId shard, const std::string& name);
    /// Removes the shard's entries. They are counted until release().
    Shard take(ShardId shard) { return std::exchange(shards_[shard], {}); }
    /// Needs no lock.
    void release(const Shard& taken);
    /// Drops all entries, and ends an overflow. All shards are locked.
    void reset();

    uint64_t keys() const { return keys_.load(); }
    uint64_t bytes() const { return bytes_.load(std::memory_order_relaxed); }
    /// True if changes went unrecorded. The entries are then useless.
    bool has_overflowed() const { return has_overflowed_.load(std::memory_order_relaxed); }

  private:
    void count(Shard& shard, uint64_t bytes_before, const ChangedCell& now);

    const std::atomic<int64_t>& max_bytes_;
    std::array<Shard, kShards> shards_;
    std::atomic<uint64_t> keys_{0}, bytes_{0};
    std::atomic<bool> has_overflowed_{false};
};

/// All entries of a journal at one moment. Values in pages stay readable as they were then.
class ChangeBatch {
  public:
    /// All shards are locked.
    ChangeBatch(ChangeJournal& journal, Store& store, PageSnapshots& snapshots);
    /// The caller holds no shard's lock.
    ~ChangeBatch();
    ChangeBatch(const ChangeBatch&) = delete;
    ChangeBatch& operator=(const ChangeBatch&) = delete;

    const std::vector<ChangeJournal::Shard>& shards() const { return shards_; }

  private:
    ChangeJournal& journal_;
    std::vector<ChangeJournal::Shard> shards_;
};

}  // namespace torc
