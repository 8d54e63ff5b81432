#include "keyspace/cells/shard_tally.h"

#include <algorithm>
#include <numeric>

#include "base/bytes/byte_reader.h"
#include "base/bytes/coding.h"
#include "base/hashing/hash.h"
#include "cluster/wire/cell_name.h"
#include "keyspace/cluster_state/transaction_state.h"

namespace torc {
namespace {

constexpr uint8_t kSummaryVersion = 2;

/// The replication factors decide which tree counts a key.
uint64_t hash_of_factors(const KeyPlacement& placement) {
    uint64_t hash = 0;
    for (const auto& [prefix, factor] : placement.factors()) hash = hash64(prefix, hash + factor);
    return hash;
}

class SummaryBuilder final : public TableHook::Builder {
  public:
    explicit SummaryBuilder(const KeyPlacement& placement) : tally_(placement) {}

    int64_t add(const RecordView& record, uint64_t /*hash*/) override {
        const bool is_cell = record.db == 0 && record.type == ValueType::cell && !record.value_damaged;
        const auto cell = is_cell ? CellView::parse(record.value) : std::nullopt;
        is_complete_ &= cell.has_value();
        if (!cell) return kNoExpiry;
        const CellFacts facts = tally_.add(record.slot, record.key, *cell);
        if ((facts.exists && !facts.has_expiry) || facts.due_ms > DueIndex::kLatestMs) return kNoExpiry;
        const int64_t due_ms = std::max<int64_t>(facts.due_ms, 1);
        return is_due_time_of_tombstone(due_ms) == !facts.exists ? due_ms : due_ms + 1;
    }
    std::string finish() override { return is_complete_ ? tally_.summary() : std::string(); }

  private:
    ShardTally tally_;
    bool is_complete_ = true;
};

/// A leaf never returns to an earlier value this way. Listings take an unchanged hash for unchanged keys.
void spoil_leaves(MerkleForest& forest, SlotId slot, uint64_t salt) {
    const auto leaves = forest.leaves(slot);
    for (unsigned leaf = 0; leaf < kLeavesPerSlot; ++leaf)
        forest.correct(slot, leaf,
                       entry_hash("spoiled", leaves[leaf] + salt + uint64_t{slot} * kLeavesPerSlot + leaf));
}

}  // namespace

CellFacts ShardTally::count(SlotId slot, std::string_view name, const CellView& cell, int sign) {
    const CellFacts facts = cell_facts(name, cell);
    const int64_t bytes = sign * static_cast<int64_t>(facts.bytes);
    if (facts.exists && is_lock_table(name)) {
        keys_ += sign;
    } else if (facts.exists) {
        keys_ += sign;
        slot_keys_[slot % kSlotsPerShard] += sign;
        DatabaseTally& database = databases_[split_cell_name(name).db];
        database.keys += sign;
        if (facts.has_ttl) database.with_expiry += sign;
    } else {
        tombstones_ += sign;
        tombstone_bytes_ += bytes;
    }
    if (facts.has_siblings) with_siblings_ += sign;
    newest_ = std::max(newest_, cell.newest());
    TreeTally& tree = trees_[placement_.copies(name)];
    tree.cells += sign;
    tree.bytes += bytes;
    tree.leaves[slot % kSlotsPerShard * kLeavesPerSlot + leaf_of_key(name)] ^= facts.entry;
    return facts;
}

std::string ShardTally::summary() const {
    std::string out;
    append_le<uint8_t>(out, kSummaryVersion);
    append_le<uint64_t>(out, hash_of_factors(placement_));
    append_le<uint64_t>(out, newest_);
    for (const int64_t count : {keys_, tombstones_, with_siblings_, tombstone_bytes_}) append_le(out, count);
    for (const int64_t count : slot_keys_) append_le(out, count);
    append_le(out, static_cast<uint16_t>(databases_.size()));
    for (const auto& [db, database] : databases_) {
        append_le<uint8_t>(out, db);
        for (const int64_t count : {database.keys, database.with_expiry}) append_le(out, count);
    }
    for (const auto& [copies, tree] : trees_) {
        append_le<uint8_t>(out, copies);
        for (const int64_t count : {tree.cells, tree.bytes}) append_le(out, count);
        for (const uint64_t leaf : tree.leaves) append_le(out, leaf);
    }
    return out;
}

bool ShardTally::read_summary(std::string_view summary) {
    ByteReader in(summary);
    if (in.fixed<uint8_t>() != kSummaryVersion || in.fixed<uint64_t>() != hash_of_factors(placement_))
        return false;
    newest_ = in.fixed<uint64_t>();
    for (int64_t* count : {&keys_, &tombstones_, &with_siblings_, &tombstone_bytes_})
        *count = in.fixed<int64_t>();
    for (int64_t& count : slot_keys_) count = in.fixed<int64_t>();
    for (unsigned left = in.fixed<uint16_t>(); left != 0 && in.ok(); --left) {
        DatabaseTally& database = databases_[in.fixed<uint8_t>()];
        for (int64_t* count : {&database.keys, &database.with_expiry}) *count = in.fixed<int64_t>();
    }
    while (!in.at_end()) {
        const Copies copies = in.fixed<uint8_t>();
        if (copies != kAllOwners && placement_.kind(copies) == nullptr) return false;
        TreeTally& tree = trees_[copies];
        for (int64_t* count : {&tree.cells, &tree.bytes}) *count = in.fixed<int64_t>();
        for (uint64_t& leaf : tree.leaves) leaf = in.fixed<uint64_t>();
    }
    return in.ok();
}

void ShardTally::add_to(ClusterCore& cluster, ShardId shard) const {
    ShardCells& counts = cluster.cells[shard];
    counts.keys += keys_;
    // Only lock tables are counted in no slot.
    cluster.transactions->shards.note_change(shard,
                                             keys_ - std::reduce(slot_keys_.begin(), slot_keys_.end()));
    for (unsigned i = 0; i < kSlotsPerShard; ++i) counts.slot_keys[i] += slot_keys_[i];
    counts.tombstones += tombstones_;
    counts.with_siblings += with_siblings_;
    counts.tombstone_bytes += tombstone_bytes_;
    for (const auto& [db, database] : databases_) {
        counts.by_db.add(db, static_cast<int32_t>(database.keys), static_cast<int32_t>(database.with_expiry));
        counts.with_expiry += database.with_expiry;
    }
    for (const auto& [copies, tree] : trees_) {
        counts.bytes += tree.bytes;
        if (KeyPlacement::Kind* const kind = cluster.placement.kind(copies)) {
            kind->amounts[shard].cells += tree.cells;
            kind->amounts[shard].bytes += tree.bytes;
        }
        MerkleForest& forest = cluster.forest_of(copies);
        for (unsigned i = 0; i < kSlotsPerShard; ++i) {
            const auto slot = slot_in_shard(shard, i);
            const auto before = forest.leaves(slot);
            for (unsigned leaf = 0; leaf < kLeavesPerSlot; ++leaf)
                forest.correct(slot, leaf, before[leaf] ^ tree.leaves[i * kLeavesPerSlot + leaf]);
        }
    }
}

void clear_tally(ClusterCore& cluster, ShardId shard) {
    cluster.forest.clear(shard);
    for (const auto& kind : cluster.placement.kinds()) {
        kind->forest.clear(shard);
        kind->amounts[shard].cells = kind->amounts[shard].bytes = 0;
    }
    ShardCells& counts = cluster.cells[shard];
    for (auto* count : {&counts.keys, &counts.tombstones, &counts.with_expiry, &counts.with_siblings,
                        &counts.bytes, &counts.tombstone_bytes})
        *count = 0;
    for (auto& count : counts.slot_keys) count = 0;
    counts.by_db.clear();
    cluster.transactions->shards.note_change(shard, -cluster.transactions->shards.tables(shard));
}

void spoil_all_leaves(ClusterCore& cluster, ShardId shard) {
    for (unsigned slot = shard * kSlotsPerShard; slot < (shard + 1u) * kSlotsPerShard; ++slot) {
        spoil_slot(cluster, static_cast<SlotId>(slot));
        for (const auto& kind : cluster.placement.kinds())
            spoil_leaves(kind->forest, static_cast<SlotId>(slot),
                         cluster.actor ^ uint64_t{kind->copies} << 32);
    }
}

void spoil_slot(ClusterCore& cluster, SlotId slot) {
    spoil_leaves(cluster.forest, slot, cluster.actor);
}

std::unique_ptr<TableHook::Builder> CellTableHook::begin(ShardId /*shard*/) {
    return std::make_unique<SummaryBuilder>(placement_);
}

}  // namespace torc
