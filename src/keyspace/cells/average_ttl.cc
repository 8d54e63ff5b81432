#include "keyspace/cells/average_ttl.h"

#include <algorithm>
#include <mutex>
#include <utility>

#include "cluster/wire/cell_name.h"
#include "engine/index/shard_sampler.h"
#include "keyspace/cells/cell_store.h"
#include "keyspace/keyspace.h"

namespace torc {
namespace {

/// Returns kNoExpiry unless the referenced key is known to be in `db` and to have a TTL. Its shard is locked.
int64_t sampled_expiry_ms(Store& store, const ClusterCore& cluster, DbId db, const DueIndex::Ref& ref,
                          int64_t due_ms) {
    const Record* resident = nullptr;
    const auto note_resident = [&](const Record* record, LogAddress) {
        if (record != nullptr && ref.is_of(make_key_ref(record->key(), store.hash_seed()))) resident = record;
    };
    store.match_hash(0, ref.slot, ref.hash, note_resident, Among::outside_table);
    if (resident != nullptr) {
        const auto cell = CellView::parse(resident->value());
        return cell && split_cell_name(resident->key()).db == db ? cell->key_expire_at_ms() : kNoExpiry;
    }
    // The key is on disk. It counts unless the shard has due times of other databases, or of hash fields.
    const ShardId shard = shard_of(ref.slot);
    const int64_t with_ttl = cluster.cells[shard].by_db.with_expiry(db);
    const bool is_known = with_ttl == cluster.cells[shard].with_expiry &&
                          std::cmp_less_equal(cluster.dues[shard].expiries.size(), with_ttl);
    return is_known ? due_ms : kNoExpiry;
}

}  // namespace

int64_t average_ttl_ms(Store& store, const ClusterCore& cluster, DbId db, int64_t now_ms) {
    constexpr unsigned kSampledShards = 32;
    constexpr size_t kKeysPerShard = 8;
    ShardSampler shards;
    for (ShardId shard = 0; shard < kShards; ++shard)
        if (const int64_t with_ttl = cluster.cells[shard].by_db.with_expiry(db); with_ttl > 0)
            shards.add({.shard = shard}, static_cast<uint64_t>(with_ttl));
    Rng rng(static_cast<uint64_t>(now_ms));
    int64_t sum_ms = 0, keys = 0;
    const auto add = [&](const DueIndex::Ref& ref, int64_t due_ms) {
        const int64_t at_ms = sampled_expiry_ms(store, cluster, db, ref, due_ms);
        if (at_ms <= now_ms) return;
        sum_ms += std::min(at_ms - now_ms, DueIndex::kLatestMs);  // the sum must not overflow
        ++keys;
    };
    for (unsigned drawn = 0; drawn < kSampledShards && !shards.empty(); ++drawn) {
        const ShardId shard = shards.draw(rng, false).shard;
        const std::unique_lock lock(store.shard_lock(shard), std::try_to_lock);
        if (lock) cluster.dues[shard].expiries.sample(shard, kKeysPerShard, add);
    }
    return keys == 0 ? 0 : sum_ms / keys;
}

}  // namespace torc
