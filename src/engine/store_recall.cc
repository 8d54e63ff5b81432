// Eviction of keys that are only on disk, as a start or another policy leaves them. Deleting a key needs its
// name, so a background thread reads it into RAM, and evict_step() then takes it before any other.
//
// Each round of sampling leaves a note, which asks for two such keys of a random shard. So they go
// faster than new keys come, but never by themselves. The keys read per call follow the number that the last
// call got evicted, which bounds the reads for keys that the policy spares.
#include <algorithm>
#include <utility>

#include "base/hashing/hash.h"
#include "engine/store_impl.h"

namespace torc {
namespace {

constexpr size_t kMostRecalled = 4096, kLeastRecalled = 64;  // per call
constexpr unsigned kKeysPerNote = 2, kDrawsPerNote = 32;
constexpr uint64_t kMaxmemoryPerNote = 1024;  // bounds the notes that wait
constexpr uint64_t kRecalledIdleSeconds = 24 * 3600;

}  // namespace

/// The caller holds evict_mutex.
void Store::Impl::note_for_recall(const Pressure& pressure) {
    if (pressure.policy == MaxmemoryPolicy::noeviction ||
        recall.parts.size() >= std::max<uint64_t>(kMostRecalled, maxmemory.load() / kMaxmemoryPerNote))
        return;
    if (const auto drawn = draw_part(Sampled::cold_keys, pressure))
        recall.parts.emplace_back(static_cast<DbId>(drawn->db), drawn->shard);
}

namespace {

/// Reads a key of the shard into RAM as the least used of all. Returns its record's size, or 0 if it stays on
/// disk.
size_t recall_one(Store& store, DbId db, ShardId shard, LogAddress address, int64_t now_ms,
                  Store::WorthMemory is_worth, std::vector<EvictionPool::Candidate>& recalled) {
    const auto stored = store.read(address);
    if (!stored || stored->value_damaged || stored->db != db || shard_of(stored->slot) != shard) return 0;
    if (is_worth != nullptr && !is_worth(stored->type, stored->value)) return 0;
    const KeyRef key{stored->key, hash64(stored->key, store.hash_seed()), stored->slot};
    const std::lock_guard guard(store.shard_lock(shard));
    if (!store.install(db, key, address, *stored)) return 0;
    Record* const record = store.lookup(db, key).record;
    record->set_pinned(false);
    store.set_idle_seconds(record, kRecalledIdleSeconds, now_ms);
    store.set_frequency(record, 0, now_ms);
    recalled.push_back({record->access(), key.hash, key.slot, db});
    return record->allocated_size();
}

}  // namespace

void Store::recall_for_eviction(int64_t now_ms, bool (*is_worth)(ValueType, std::string_view)) {
    Impl& im = *impl_;
    std::unique_lock evicting(im.evict_mutex);
    if (im.recall.parts.empty() || im.recall.keys.size() >= kLeastRecalled) return;
    const size_t most_reads =
        std::min(kMostRecalled, kLeastRecalled + 4 * std::exchange(im.recall.evicted, 0));
    const auto first =
        im.recall.parts.end() - static_cast<ptrdiff_t>(std::min(im.recall.parts.size(), kMostRecalled));
    std::vector<std::pair<DbId, ShardId>> notes(first, im.recall.parts.end());
    im.recall.parts.erase(first, im.recall.parts.end());
    Rng rng(im.rng.next());
    evicting.unlock();

    std::vector<EvictionPool::Candidate> keys;
    size_t reads = 0, bytes = 0;
    for (; !notes.empty() && reads < most_reads && bytes <= maxmemory() / 32; notes.pop_back()) {
        const auto [db, shard] = notes.back();
        const size_t enough = reads + kKeysPerNote;
        for (unsigned draw = 0; draw < kDrawsPerNote && reads < enough && has_cold(db, shard); ++draw) {
            std::unique_lock guard(im.shards[shard].lock);
            const Lookup drawn = random_entry(db, shard, rng.next());
            guard.unlock();
            if (drawn.state != Lookup::State::cold) continue;
            ++reads;
            bytes += recall_one(*this, db, shard, drawn.address, now_ms, is_worth, keys);
        }
    }
    evicting.lock();
    im.recall.parts.insert(im.recall.parts.end(), notes.begin(), notes.end());
    im.recall.keys.insert(im.recall.keys.end(), keys.begin(), keys.end());
}

}  // namespace torc
