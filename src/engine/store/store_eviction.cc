#include "engine/store/store_eviction.h"

#include <algorithm>
#include <boost/container/small_vector.hpp>
#include <cstdlib>
#include <span>
#include <utility>

#include "base/random/thread_rng.h"
#include "engine/index/record_ttl.h"

namespace torc {
namespace {

constexpr size_t kMaxRecalled = 4096, kMinRecalled = 64;  // per call
constexpr unsigned kKeysPerNote = 2, kDrawsPerNote = 32;
constexpr uint64_t kMaxmemoryPerNote = 1024;  // bounds the notes that wait
constexpr uint64_t kRecalledIdleSeconds = 24 * 3600;

// Rounds of sampling without finding anything to evict before that's taken for "there is nothing".
constexpr unsigned kFruitlessRounds = 64, kBusyRounds = 4;
// After so many such rounds, the largest shards may hold nothing to evict, and every other round ignores
// sizes.
constexpr unsigned kWeightedRounds = 4;
constexpr unsigned kBucketsPerRound = 16;
// Large values leave a shard with about one key. Such a key is compared with the records of so many further
// shards before it is deleted.
constexpr unsigned kShardsForRareKey = 16;
// A round among few keys goes through several slots, so it prefetches a bucket of this many.
constexpr unsigned kSlotsAhead = 4;
// Shards whose keys another node deletes are sampled so many times less often. Each of their rounds finds
// several records, so unloading can still do all the work.
constexpr uint64_t kRarerIfOnlyUnloaded = 6;
// One of so many rounds looks at pages: with the default of five samples that finds more than the rounds
// evict.
constexpr unsigned kRoundsForPages = 3;
// A round under a volatile-* policy takes at most so many times its usual number of samples.
constexpr uint64_t kMaxDilution = 128;
// Records that take less than one part in so many of maxmemory are not searched for among the cold entries.
constexpr uint64_t kRestShare = 64;
constexpr unsigned kRoundsBeforeRest = 8;
constexpr int64_t kRestMs = 100;

/// Walks on from `position` until it has `wanted` records or the round has no bucket left. The records are
/// seldom in the processor's cache, so they are all prefetched before the caller looks at the first.
auto gather_resident(HashIndex& table, uint64_t& position, unsigned wanted, unsigned& buckets) {
    boost::container::small_vector<Record*, 32> records;
    for (; position < HashIndex::kEndPosition && records.size() < wanted && buckets < kBucketsPerRound;
         ++buckets)
        position = table.walk(position, [&](IndexEntry entry, HashIndex::Place) {
            if (entry.is_cold()) return;
            const auto* const bytes = reinterpret_cast<const char*>(records.emplace_back(entry.record()));
            __builtin_prefetch(bytes);
            __builtin_prefetch(bytes + 64);  // the rest of the key, and the start of a cell
        });
    return records;
}

/// Draws one of a shard's slots in proportion to its entries, unless `is_even`.
unsigned draw_slot(std::span<const HashIndex> slots, bool is_even, Rng& rng) {
    uint64_t entries = 0;
    for (const HashIndex& slot : slots) entries += slot.size();
    if (is_even || entries == 0) return static_cast<unsigned>(rng.below(slots.size()));
    unsigned drawn = 0;
    for (uint64_t index = rng.below(entries); index >= slots[drawn].size(); ++drawn)
        index -= slots[drawn].size();
    return drawn;
}

/// Of a key's record and its pages.
uint64_t estimated_bytes(const Record& record) {
    const auto owner = page_owner(record.type(), record.value());
    return record.value_size() + (owner ? owner->bound * kTypicalPageBytes : 0);
}

bool is_position_name(std::string_view name) {
    return name.size() == PageName::kBytes && load_le<uint64_t>(name.data()) == kPositionCollection;
}

bool is_home_record(const Record& record) {
    return record.type() == kHomeType && record.key().size() == PageName::kBytes &&
           load_le<PageNumber>(record.key().data() + sizeof(uint64_t)) == PageName::kHome;
}

/// Reads a key of the shard into RAM as the least used of all. Returns its record's size, or 0 if it stays on
/// disk.
size_t recall_one(RecordStore& store, DbId db, ShardId shard, LogAddress address, int64_t now_ms,
                  WorthMemory is_worth, std::vector<VictimPool::Candidate>& recalled) {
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
    recalled.push_back({.hash = key.hash, .slot = key.slot, .db = db, .access = record->access()});
    return record->allocated_size();
}

}  // namespace

StoreEviction::StoreEviction(StoreIndex& index, RecordStore& records, const Checkpointer& checkpointer,
                             PageFreer& page_freer, uint64_t seed)
    : index_(index), records_(records), checkpointer_(checkpointer), page_freer_(page_freer) {
    for (Context& context : contexts_) context.rng = Rng(seed++);
}

uint64_t StoreEviction::eviction_score(const Record* record, const EvictionChoice::Verdict& verdict,
                                       int64_t now_ms) const {
    using Order = EvictionChoice::Order;
    if (verdict.order != Order::by_policy) return verdict.order == Order::first ? UINT64_MAX : 0;
    if (records_.counts_frequency()) return 255 - records_.frequency(record, now_ms);
    switch (index_.policy.load(std::memory_order_relaxed)) {
        case MaxmemoryPolicy::volatile_ttl:
            return UINT64_MAX - static_cast<uint64_t>(verdict.expire_at_ms);
        case MaxmemoryPolicy::allkeys_random:
        case MaxmemoryPolicy::volatile_random:
            return thread_rng().next() >> 1;
        default:
            break;
    }
    // Another node may be about to delete a record that this one would unload, and its deletion would read
    // the record back. So such a record may be idle for half as long again.
    const uint64_t idle_seconds = lru_idle_seconds(record->access(), now_ms) + 1;
    return idle_seconds * (verdict.fate == EvictionChoice::Fate::unloads ? 2 : 3);
}

/// Estimates how many records of this kind the part has for eviction. Needs no lock.
uint64_t StoreEviction::weight_of(Sampled kind, ShardSampler::Part at, const Pressure& pressure) const {
    const DbSpace* const s = index_.space(at.db);
    if (s == nullptr) return 0;
    const ShardCounts& part = s->parts[at.shard];
    const bool is_cold = kind == Sampled::cold_keys;
    const int64_t records = is_cold ? part.keys.get() - part.resident.get() : part.resident.get();
    if (records <= 0) return 0;
    if (pressure.choice != nullptr && !pressure.choice->may_take_of(at.shard))
        return is_cold || kind == Sampled::own_keys || !index_.logging()
                   ? 0
                   : (static_cast<uint64_t>(records) - 1) / kRarerIfOnlyUnloaded + 1;
    return std::min(static_cast<uint64_t>(records),
                    pressure.only_volatile() ? part.keys_with_ttl() : UINT64_MAX);
}

std::optional<ShardSampler::Part> StoreEviction::draw_part(Sampled kind, const Pressure& pressure) {
    ShardSampler& sampler = pressure.context.samplers[std::to_underlying(kind)];
    const bool is_cold = kind == Sampled::cold_keys;
    if (!sampler.is_stale(pressure.now_ms, is_cold || kind == Sampled::own_keys ? kShards : 0)) {
        if (!sampler.empty()) {
            const ShardSampler::Part drawn = sampler.draw(pressure.context.rng, pressure.is_even);
            if (weight_of(kind, drawn, pressure) != 0) return drawn;
        }
        // Cold keys can wait for the next snapshot. To miss a resident record could mean -OOM.
        if (is_cold) return std::nullopt;
    }
    sampler.reset(pressure.now_ms);
    for (unsigned number = 0; number < index_.databases; ++number) {
        const auto keys = static_cast<SpaceId>(number);
        const SpaceId db = kind == Sampled::pages ? pages_of(keys) : keys;
        if (index_.space(db) == nullptr) continue;
        for (ShardId shard = 0; shard < kShards; ++shard)
            sampler.add({db, shard}, weight_of(kind, {db, shard}, pressure));
    }
    if (sampler.empty()) return std::nullopt;
    return sampler.draw(pressure.context.rng, pressure.is_even);
}

std::optional<ShardSampler::Part> StoreEviction::pick_part(Pressure& pressure) {
    // A deletion takes the pages of a large value with its key; a choice may want them unloaded instead.
    if (pressure.policy != MaxmemoryPolicy::noeviction && (pressure.choice == nullptr || !index_.logging())) {
        const auto drawn = draw_part(Sampled::keys, pressure);
        // What is left then are pages whose keys are only on disk, as a start can leave them.
        const bool unloads_pages = !drawn && index_.logging() && !pressure.only_volatile();
        return unloads_pages ? draw_part(Sampled::pages, pressure) : drawn;
    }
    Sampled first = Sampled::keys, second = Sampled::pages;
    if (pressure.context.rng.one_in(kRoundsForPages)) std::swap(first, second);
    // Finding no record of a kind takes a walk over all shards, so that kind comes last from then on.
    if (pressure.exhausted == first) std::swap(first, second);
    if (const auto drawn = draw_part(first, pressure)) return drawn;
    pressure.exhausted = first;
    return draw_part(second, pressure);
}

/// Logs a dirty page whole, so that it can be unloaded once that is written. False when the log takes
/// nothing.
bool StoreEviction::clean_for_unloading(const SlotIndex& w, Record* record, Pressure& pressure) {
    pressure.unwritten = true;
    if (!index_.logging() || !index_.log->has_room() || index_.log->state() != Log::State::ok) return false;
    if (!checkpointer_.has_room_for_images()) return false;
    records_.begin(pressure.context.batch, pressure.now_ms);
    records_.log_whole(pressure.context.batch, w.shard.dirty.of(record));
    records_.commit(pressure.context.batch);
    return true;
}

/// What may become of a resident record of the slot, whose shard is locked.
EvictionChoice::Verdict StoreEviction::judge(const Pressure& pressure, SpaceId db, SlotId slot,
                                             const Record& record) const {
    using Fate = EvictionChoice::Fate;
    // The position of a consensus group is pinned for good. Waiting for it would never refuse a write.
    if (record.pinned() && is_position_name(record.key())) return {};
    if (record.pinned() && is_home_record(record)) return {};  // so is the home of a renamed key's pages
    // For a moment only: by a command that was fetched for, or is being logged.
    if (record.pinned() || record.pending()) return {Fate::busy, kNoExpiry};
    if (pressure.policy == MaxmemoryPolicy::noeviction) return {Fate::unloads, record.expire_at_ms()};
    if (pressure.choice == nullptr) {
        if (holds_pages(db)) return {Fate::unloads, kNoExpiry};
        const int64_t ttl_at_ms = key_ttl_at_ms(record);
        return {pressure.only_volatile() && ttl_at_ms == kNoExpiry ? Fate::stays : Fate::goes, ttl_at_ms};
    }
    const EvictionChoice::Verdict verdict = pressure.choice->judge(slot, record);
    return verdict.fate == Fate::unloads && !index_.logging() ? EvictionChoice::Verdict{} : verdict;
}

/// Offers some records of the part to the pool. The shard is locked.
void StoreEviction::sample(SpaceId db, ShardId shard, Pressure& pressure) {
    using Fate = EvictionChoice::Fate;
    DbSpace* const s = index_.space(db);
    if (s == nullptr) return;
    const unsigned wanted = pressure.context.samples;
    const ShardCounts& part = s->parts[shard];
    const bool has_few = (pressure.only_volatile() ? part.keys_with_ttl() : part.resident.count()) < wanted;
    // On a cluster, tombstones may fill up a shard that has few keys.
    const uint64_t large_bytes = index_.maxmemory.load(std::memory_order_relaxed) / kShards / wanted;
    unsigned seen = 0;
    auto offer = [&](Record* record, SlotId slot) {
        const EvictionChoice::Verdict verdict = judge(pressure, db, slot, *record);
        pressure.busy |= verdict.fate == Fate::busy;
        if (verdict.fate == Fate::busy && pressure.choice != nullptr)
            ++seen;  // its neighbours will be busy too
        if (verdict.fate == Fate::stays || verdict.fate == Fate::busy) return;
        if (verdict.order != EvictionChoice::Order::last) ++seen;
        if (verdict.fate == Fate::unloads && !record->dirty() && !index_.may_unload(record)) {
            pressure.unwritten = true;
            return;
        }
        const uint64_t score = eviction_score(record, verdict, pressure.now_ms);
        const bool is_rare =
            verdict.fate == Fate::goes && (has_few || estimated_bytes(*record) > large_bytes);
        pressure.context.pool.offer(
            {score, hash64(record->key(), index_.hash_seed), slot, db, record->access(), is_rare});
    };
    if (pressure.only_volatile()) {
        // The wheel lists the keys with a TTL, and hashes with fields that expire. The more of those there
        // are, the more tries it takes to find a key that may be evicted.
        const ExpiryWheel* wheel = index_.shards[shard].wheel.get();
        const uint64_t dilution =
            (wheel == nullptr ? 0 : wheel->size()) / std::max<uint64_t>(part.keys_with_ttl(), 1);
        const uint64_t tries = 2 * uint64_t{wanted} * std::clamp<uint64_t>(dilution, 1, kMaxDilution);
        for (uint64_t i = 0; wheel != nullptr && i < tries && seen < wanted; ++i) {
            const ExpiryWheel::Ref* ref = wheel->sample(pressure.context.rng.next());
            if (ref == nullptr || index_.space(ref->db()) != s) continue;
            s->tables[ref->slot()].match(ref->hash, [&](IndexEntry entry, HashIndex::Place) {
                if (!entry.is_cold() && entry.record()->has_expiry()) offer(entry.record(), ref->slot());
                return false;
            });
        }
        if (seen != 0 || part.table_backed.get() == 0) return;  // the wheel may lack table-backed records
    }
    const unsigned first = draw_slot({&s->tables[shard * kSlotsPerShard], kSlotsPerShard}, pressure.is_even,
                                     pressure.context.rng);
    const auto slot_at = [&](unsigned i) { return slot_in_shard(shard, (first + i) % kSlotsPerShard); };
    const uint64_t start = pressure.context.rng.below(HashIndex::kEndPosition);
    for (unsigned i = 0; i < kSlotsAhead; ++i) s->tables[slot_at(i)].prefetch_bucket(hash_at(start));
    unsigned buckets = 0;
    for (unsigned i = 0; i < kSlotsPerShard && seen < wanted && buckets < kBucketsPerRound; ++i) {
        const SlotId slot = slot_at(i);
        HashIndex& table = s->tables[slot];
        if (table.size() == 0) continue;
        uint64_t position = start;
        while (position < HashIndex::kEndPosition && seen < wanted && buckets < kBucketsPerRound)
            for (Record* const record : gather_resident(table, position, wanted - seen, buckets))
                offer(record, slot);
    }
}

void StoreEviction::note_for_recall(const Pressure& pressure) {
    if (pressure.policy == MaxmemoryPolicy::noeviction || &pressure.context != contexts_.data() ||
        pressure.context.recall.parts.size() >=
            std::max<uint64_t>(kMaxRecalled, index_.maxmemory.load() / kMaxmemoryPerNote))
        return;
    if (const auto drawn = draw_part(Sampled::cold_keys, pressure))
        pressure.context.recall.parts.emplace_back(static_cast<DbId>(drawn->db), drawn->shard);
}

void StoreEviction::try_to_sample(ShardSampler::Part part, Pressure& pressure) {
    const std::unique_lock guard(index_.shards[part.shard].lock, std::try_to_lock);
    pressure.busy |= !guard.owns_lock();
    if (guard.owns_lock()) sample(part.db, part.shard, pressure);
}

void StoreEviction::sample_parts(Sampled kind, unsigned count, Pressure& pressure) {
    for (unsigned i = 0; i < count; ++i) {
        const auto drawn = draw_part(kind, pressure);
        if (!drawn) return;
        try_to_sample(*drawn, pressure);
    }
}

/// One round of sampling. Returns false when no shard holds anything that the policy evicts.
bool StoreEviction::sample_round(Pressure& pressure) {
    const auto sampled = pick_part(pressure);
    if (!sampled) return false;
    try_to_sample(*sampled, pressure);
    const DbSpace* const space = index_.space(sampled->db);
    if (space == nullptr) return true;
    if (!holds_pages(sampled->db)) note_for_recall(pressure);
    // A poor choice costs only a read if nothing is deleted, and among cold entries each sample is expensive.
    const ShardCounts& part = space->parts[sampled->shard];
    pressure.context.has_second_victim =
        pressure.policy == MaxmemoryPolicy::noeviction && part.keys.get() > 2 * part.resident.get();
    return true;
}

bool StoreEviction::take_from_pool(Pressure& pressure, VictimPool::Candidate& candidate) {
    VictimPool& pool = pressure.context.pool;
    if (!pool.take(candidate)) return false;
    if (!candidate.is_rare) return true;
    pool.offer(candidate);
    sample_parts(Sampled::own_keys, kShardsForRareKey, pressure);
    if (pressure.choice != nullptr && index_.logging())
        sample_parts(Sampled::pages, kShardsForRareKey, pressure);
    return pool.take(candidate);
}

/// The resident record that was sampled; null when it's gone.
Record* StoreEviction::find_candidate(const SlotIndex& w, uint64_t hash, HashIndex::Place& place) const {
    Record* found = nullptr;
    w.table.match(hash, [&](IndexEntry entry, HashIndex::Place at) {
        if (entry.is_cold() || hash64(entry.record()->key(), index_.hash_seed) != hash) return false;
        found = entry.record();
        place = at;
        return true;
    });
    return found;
}

/// Begins a rest if records are rare in a large index. Meanwhile they may exceed maxmemory by their share.
bool StoreEviction::begin_rest(const StoreStats& stats, int64_t now_ms) {
    constexpr uint64_t kLargeIndexBytes = 1 << 20, kIndexBytesPerRareRecord = 512;
    const uint64_t bound = index_.maxmemory.load(std::memory_order_relaxed);
    if (stats.record_bytes > bound / kRestShare ||
        stats.index_bytes < std::max(kLargeIndexBytes, stats.resident_keys * kIndexBytesPerRareRecord))
        return false;
    const auto used_now = static_cast<uint64_t>(index_.used.load(std::memory_order_relaxed));
    rest_.has_room.store(used_now <= bound + stats.record_bytes, std::memory_order_relaxed);
    rest_.since_ms.store(now_ms, std::memory_order_relaxed);
    rest_.until_used_bytes.store(used_now + bound / kRestShare, std::memory_order_relaxed);
    return true;
}

/// Unloads or deletes the candidate, whose shard is locked. Returns false if it stays for now.
bool StoreEviction::evict_candidate(WriteBatch& batch, const VictimPool::Candidate& candidate,
                                    bool is_recalled, Pressure& pressure, const OnEvicted& on_evicted) {
    using Fate = EvictionChoice::Fate;
    if (!index_.exists(candidate.db, candidate.slot)) return false;
    const SlotIndex w = index_.where(candidate.db, candidate.slot);
    HashIndex::Place place = nullptr;
    Record* const victim = find_candidate(w, candidate.hash, place);
    // It may have gone, or be needed, since it was chosen.
    if (victim == nullptr || victim->access() != candidate.access) return false;
    const Fate fate = judge(pressure, candidate.db, candidate.slot, *victim).fate;
    if (fate == Fate::unloads || (is_recalled && fate == Fate::stays && index_.logging())) {
        if (victim->dirty() && clean_for_unloading(w, victim, pressure)) --pressure.budget;
        if (!index_.may_unload(victim)) return false;
        index_.unload(w, victim, place);
        return true;
    }
    if (fate != Fate::goes) return false;
    if (is_recalled) ++pressure.context.recall.evicted;
    if (pressure.choice != nullptr) {
        pressure.choice->take(candidate.slot, *victim);
        return true;
    }
    on_evicted(candidate.db, victim->key());
    records_.begin(batch, pressure.now_ms);
    records_.erase(batch, candidate.db, {victim->key(), candidate.hash, candidate.slot}, victim,
                   RecordStore::Removal::evicted);
    records_.commit(batch);
    return true;
}

/// As evict_candidate(), unless the shard is busy.
bool StoreEviction::try_to_evict(WriteBatch& batch, const VictimPool::Candidate& candidate, bool is_recalled,
                                 Pressure& pressure, const OnEvicted& on_evicted) {
    StoreShard& shard = index_.shards[shard_of(candidate.slot)];
    const std::unique_lock home(shard.lock, std::try_to_lock);
    pressure.busy |= !home.owns_lock();
    if (!home.owns_lock()) return false;
    // Freed bytes count at once. In the shard's own tally they would cancel out against new records, and the
    // caller would take the step for fruitless.
    const int64_t unreported = std::exchange(shard.unreported, 0);
    const bool has_gone = evict_candidate(batch, candidate, is_recalled, pressure, on_evicted);
    index_.used.fetch_add(std::exchange(shard.unreported, unreported), std::memory_order_relaxed);
    return has_gone;
}

void StoreEviction::set_memory_policy(uint64_t maxmemory, MaxmemoryPolicy policy, unsigned samples) {
    std::vector<std::unique_lock<std::mutex>> guards;
    for (Context& context : contexts_) {
        guards.emplace_back(context.mutex);
        context.pool.clear();
        std::ranges::for_each(context.samplers, &ShardSampler::invalidate);
        context.recall = {};
        context.samples = std::max(1U, samples);
    }
    rest_.until_used_bytes.store(0, std::memory_order_relaxed);
    index_.policy.store(policy, std::memory_order_relaxed);
    index_.maxmemory.store(maxmemory, std::memory_order_relaxed);
    const auto above = static_cast<int64_t>(maxmemory / (16 * kShards));
    index_.report_above.store(
        maxmemory == 0 ? StoreIndex::kReportAbove : std::min(above, StoreIndex::kReportAbove),
        std::memory_order_relaxed);
    for (StoreShard& shard : index_.shards) {
        if (!shard.lock.try_lock()) continue;  // reports with its next change
        index_.used.fetch_add(std::exchange(shard.unreported, 0), std::memory_order_relaxed);
        shard.lock.unlock();
    }
}

bool StoreEviction::eviction_rests(int64_t now_ms) const {
    const Rest& rest = rest_;
    return records_.used_bytes() < rest.until_used_bytes.load(std::memory_order_relaxed) &&
           std::abs(now_ms - rest.since_ms.load(std::memory_order_relaxed)) < kRestMs;
}

/// Returns null if another thread is evicting, and the writers don't outrun it.
StoreEviction::Context* StoreEviction::lock_context(uint64_t bound) {
    for (Context& context : contexts_) {
        if (context.mutex.try_lock()) return &context;
        if (records_.used_bytes() <= bound + bound / 16) return nullptr;
    }
    Context& context = contexts_[thread_rng().below(contexts_.size())];
    context.mutex.lock();
    return &context;
}

/// Frees the pages of deleted values first, those of the last victim among them. Returns true if that isn't
/// enough, and some of the budget is left.
bool StoreEviction::needs_victim(WriteBatch& batch, int64_t now_ms, const EvictionChoice* choice,
                                 unsigned& budget) {
    for (; budget != 0; --budget) {
        const uint64_t allowed = index_.maxmemory.load(std::memory_order_relaxed) +
                                 (choice == nullptr ? 0 : choice->promised_bytes());
        if (records_.used_bytes() <= allowed) return false;
        if (page_freer_.free_resident_step(batch, now_ms)) continue;
        // Another thread may be freeing a value, or hold its shard.
        const uint64_t freed_soon = index_.condemned.bytes_in_memory();
        return records_.used_bytes() > allowed + freed_soon;
    }
    return false;
}

bool StoreEviction::evict_step(WriteBatch& batch, int64_t now_ms, unsigned budget,
                               const OnEvicted& on_evicted, EvictionChoice* choice) {
    const uint64_t bound = index_.maxmemory.load(std::memory_order_relaxed);
    if (bound == 0 || !needs_victim(batch, now_ms, choice, budget)) return true;
    const MaxmemoryPolicy policy = index_.policy.load(std::memory_order_relaxed);
    const bool unloads = policy == MaxmemoryPolicy::noeviction;
    if (unloads && !index_.logging()) return false;
    if (eviction_rests(now_ms)) return rest_.has_room.load(std::memory_order_relaxed);
    Context* const context = lock_context(bound);
    if (context == nullptr) return true;
    const std::lock_guard guard(context->mutex, std::adopt_lock);
    Pressure pressure{.context = *context,
                      .policy = policy,
                      .choice = unloads ? nullptr : choice,
                      .now_ms = now_ms,
                      .budget = budget};

    unsigned fruitless = 0;
    while (needs_victim(batch, now_ms, choice, pressure.budget)) {
        const bool has_recalled = !context->recall.keys.empty();
        if (fruitless == kRoundsBeforeRest && !has_recalled && begin_rest(records_.stats(), now_ms))
            return rest_.has_room.load(std::memory_order_relaxed);
        // On a cluster, all of a node's own keys are busy while the most evictions are under way.
        if (pressure.choice != nullptr && pressure.busy && fruitless >= kBusyRounds) return true;
        if (fruitless >= kFruitlessRounds) {
            // Samples miss records that are few among many cold ones; the counters know of them.
            const bool missed = unloads && records_.used_bytes() <= bound + records_.stats().record_bytes;
            // Those, and what waits for the log to be written or is locked by others, can go a moment later.
            return pressure.busy || ((missed || pressure.unwritten) && index_.log->state() == Log::State::ok);
        }
        if (index_.logging() && !unloads && !index_.log->has_room()) return true;
        if (!has_recalled) ++fruitless;
        if (fruitless == kWeightedRounds && !pressure.busy)
            std::ranges::for_each(context->samplers, &ShardSampler::invalidate);
        pressure.is_even = fruitless > kWeightedRounds && fruitless % 2 == 1 && !pressure.busy;
        VictimPool::Candidate candidate;
        if (has_recalled) {
            candidate = context->recall.keys.back();
            context->recall.keys.pop_back();
        } else if (!std::exchange(context->has_second_victim, false) && !sample_round(pressure)) {
            begin_rest(records_.stats(), now_ms);
            return false;
        } else if (!take_from_pool(pressure, candidate)) {
            continue;
        }
        // One large value is enough to call in all threads, and each of them would delete another.
        if (candidate.is_rare && context != contexts_.data() && records_.used_bytes() <= bound + bound / 4)
            return true;
        if (!try_to_evict(batch, candidate, has_recalled, pressure, on_evicted)) continue;
        pressure.budget -= std::min(pressure.budget, 1U);
        fruitless = 0;
    }
    return true;
}

/// Eviction of keys that are only on disk, as a start or another policy leaves them. Deleting a key needs its
/// name, so a background thread reads it into RAM, and evict_step() then takes it before any other.
///
/// Each round of sampling leaves a note, which asks for two such keys of a random shard. So they go
/// faster than new keys come, but never by themselves. The keys read per call follow the number that the last
/// call got evicted, which bounds the reads for keys that the policy spares.
void StoreEviction::recall_for_eviction(int64_t now_ms, WorthMemory is_worth,
                                        const std::function<Lookup(DbId, ShardId, uint64_t)>& random_entry) {
    Recall& recall = contexts_[0].recall;
    std::unique_lock evicting(contexts_[0].mutex);
    if (recall.parts.empty() || recall.keys.size() >= kMinRecalled) return;
    const size_t max_reads = std::min(kMaxRecalled, kMinRecalled + 4 * std::exchange(recall.evicted, 0));
    const auto first =
        recall.parts.end() - static_cast<ptrdiff_t>(std::min(recall.parts.size(), kMaxRecalled));
    std::vector<std::pair<DbId, ShardId>> notes(first, recall.parts.end());
    recall.parts.erase(first, recall.parts.end());
    Rng rng(contexts_[0].rng.next());
    evicting.unlock();

    std::vector<VictimPool::Candidate> keys;
    size_t reads = 0, bytes = 0;
    for (; !notes.empty() && reads < max_reads && bytes <= index_.maxmemory.load() / 32; notes.pop_back()) {
        const auto [db, shard] = notes.back();
        const size_t enough = reads + kKeysPerNote;
        for (unsigned draw = 0; draw < kDrawsPerNote && reads < enough && records_.has_cold(db, shard);
             ++draw) {
            std::unique_lock guard(index_.shards[shard].lock);
            const Lookup drawn = random_entry(db, shard, rng.next());
            guard.unlock();
            if (drawn.state != Lookup::State::cold) continue;
            ++reads;
            bytes += recall_one(records_, db, shard, drawn.address, now_ms, is_worth, keys);
        }
    }
    evicting.lock();
    recall.parts.insert(recall.parts.end(), notes.begin(), notes.end());
    recall.keys.insert(recall.keys.end(), keys.begin(), keys.end());
}

/// Asks for cold keys as if so many keys had been evicted.
void StoreEviction::note_displaced_keys(uint64_t keys) {
    const Pressure pressure{.context = contexts_[0], .policy = index_.policy.load(std::memory_order_relaxed)};
    for (keys = std::min(keys, index_.maxmemory.load() / kMaxmemoryPerNote); keys != 0; --keys) {
        const std::lock_guard guard(pressure.context.mutex);
        note_for_recall(pressure);
    }
}

}  // namespace torc
