// What two owners of a shard both keep of it: the copy that an exchange between them compares. These are all
// keys with a certain number of copies or more (key_placement.h). Who asks says the number: by another ring
// the other one might come to another, and trees of different keys would prove nothing.
//
// Linearizable keys are in the trees too, but they are never listed, so an exchange leaves them alone.
//
// Thread rule: as the copy behind it.
#pragma once

#include <algorithm>
#include <vector>

#include "cluster/ring/cell_levels.h"
#include "keyspace/cluster_state/cluster_core.h"
#include "repl/merkle/exchange.h"

namespace torc {

inline Copies least_shared(const RingTable& ring, ShardId shard, NodeId one, NodeId other) {
    const Copies rank = std::max(ring.rank(one, shard), ring.rank(other, shard));
    return rank == kAllOwners ? kAllOwners : static_cast<Copies>(rank + 1);
}

inline bool is_shared(const KeyPlacement& placement, const RingTable& ring, Copies least,
                      std::string_view key) {
    return placement.copies(key) >= least && !is_linearizable_cell(ring, key);
}

class SharedCopy final : public ExchangeCopy {
  public:
    SharedCopy(ExchangeCopy& copy, const ClusterCore& cluster, Copies least)
        : copy_(copy), cluster_(cluster), placement_(cluster.placement), least_(least) {}

    const MerkleForest& forest() const override { return copy_.forest(); }
    uint64_t root(ShardId shard) const override {
        uint64_t hash = copy_.root(shard);
        for_each_forest([&](const MerkleForest& forest) { hash ^= forest.root(shard); });
        return hash;
    }
    uint64_t slot_hash(SlotId slot) const override {
        uint64_t hash = copy_.slot_hash(slot);
        for_each_forest([&](const MerkleForest& forest) { hash ^= forest.slot_hash(slot); });
        return hash;
    }
    std::array<uint64_t, kLeavesPerSlot> leaves(SlotId slot) const override {
        auto all = copy_.leaves(slot);
        for_each_forest([&](const MerkleForest& forest) {
            const auto leaves = forest.leaves(slot);
            for (size_t i = 0; i < all.size(); ++i) all[i] ^= leaves[i];
        });
        return all;
    }
    ShardSize size(ShardId shard) const override {
        ShardSize size = copy_.size(shard);
        for (const auto& kind : placement_.kinds())
            if (kind->copies < least_)
                size.bytes -= std::min<uint64_t>(size.bytes, kind->amounts[shard].bytes.load());
        return size;
    }
    bool has_time() override { return copy_.has_time(); }
    bool list(const KeyRange& range, std::vector<KeyDigest>& out) override {
        if (!copy_.list(range, out)) return false;
        const auto topology = cluster_.topology();
        std::erase_if(out, [&](const KeyDigest& key) {
            return !is_shared(placement_, *topology->ring, least_, key.key);
        });
        return true;
    }
    void prepare_listing(const KeyRange& range) override { copy_.prepare_listing(range); }
    void begin_comparison(SlotId slot) override { copy_.begin_comparison(slot); }
    Read read(std::string_view key, std::string& cell) override { return copy_.read(key, cell); }
    bool merge(std::string_view key, std::string_view cell) override { return copy_.merge(key, cell); }
    void fetch(std::span<const std::string_view> keys) override { copy_.fetch(keys); }
    size_t max_item_bytes() const override { return copy_.max_item_bytes(); }

  private:
    /// Of those that fewer owners keep; the copy's own is of the others.
    template <class Visit>
    void for_each_forest(Visit visit) const {
        for (const auto& kind : placement_.kinds())
            if (kind->copies >= least_) visit(kind->forest);
    }

    ExchangeCopy& copy_;
    const ClusterCore& cluster_;
    const KeyPlacement& placement_;
    const Copies least_;
};

}  // namespace torc
