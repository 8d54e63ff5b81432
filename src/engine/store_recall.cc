// Eviction of keys that are only on disk, as a start or another policy leaves them. Deleting a key needs its
// name, so a background thread reads it into RAM, and evict_step() then takes it before any other.
//
// Each round of sampling in a shard with such keys asks for a few of them. So they go faster than new keys
// come, but only while keys are evicted anyway. The keys read per call follow the number that the last call
// got evicted, which bounds the reads for keys that the policy spares.
#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "engine/store_impl.h"

namespace torc {
namespace {

constexpr size_t kMostRecalled = 4096, kLeastRecalled = 64;  // per call
constexpr unsigned kDrawsPerRound = 4;
constexpr uint64_t kRecalledIdleSeconds = 24 * 3600;

}  // namespace

/// The caller holds evict_mutex.
void Store::Impl::note_for_recall(SpaceId db, ShardId shard, const Pressure& pressure) {
    if (pressure.policy == MaxmemoryPolicy::noeviction || holds_pages(db) ||
        recall.parts.size() >= kMostRecalled)
        return;
    const Part& part = space(db)->parts[shard];
    if (part.keys.get() > part.resident.get() &&
        (pressure.choice == nullptr || pressure.choice->may_take_of(shard)))
        recall.parts.emplace_back(static_cast<DbId>(db), shard);
}

void Store::recall_for_eviction(int64_t now_ms, bool (*is_worth)(ValueType, std::string_view)) {
    Impl& im = *impl_;
    std::vector<std::pair<DbId, ShardId>> parts;
    size_t reads_left = 0;
    Rng rng(0);
    {
        const std::lock_guard guard(im.evict_mutex);
        if (im.recall.parts.empty() || !im.recall.keys.empty()) return;
        parts.swap(im.recall.parts);
        reads_left = std::min(kMostRecalled, kLeastRecalled + 4 * std::exchange(im.recall.evicted, 0));
        rng = Rng(im.rng.next());
    }
    std::vector<EvictionPool::Candidate> keys;
    uint64_t bytes = 0;
    const uint64_t most_bytes = im.maxmemory.load(std::memory_order_relaxed) / 32;
    for (size_t draw = 0; draw < parts.size() * kDrawsPerRound && reads_left != 0 && bytes < most_bytes;
         ++draw) {
        const auto [db, shard] = parts[draw / kDrawsPerRound];
        std::unique_lock guard(im.shards[shard].lock);
        const Lookup drawn = random_entry(db, shard, rng.next());
        guard.unlock();
        if (drawn.state != Lookup::State::cold) continue;
        --reads_left;
        const auto stored = read(drawn.address);
        if (!stored || stored->value_damaged || stored->db != db || shard_of(stored->slot) != shard) continue;
        if (is_worth != nullptr && !is_worth(stored->type, stored->value)) continue;
        const KeyRef key{stored->key, hash64(stored->key, im.hash_seed), stored->slot};
        guard.lock();
        if (!install(db, key, drawn.address, *stored)) continue;
        Record* const record = lookup(db, key).record;
        record->set_pinned(false);
        set_idle_seconds(record, kRecalledIdleSeconds, now_ms);
        set_frequency(record, 0, now_ms);
        keys.push_back({record->access(), key.hash, key.slot, db});
        bytes += record->allocated_size();
    }
    const std::lock_guard guard(im.evict_mutex);
    im.recall.keys = std::move(keys);
}

}  // namespace torc
