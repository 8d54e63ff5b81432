// Memory: the access clocks, the bound, and who goes when it's reached.
//
// noeviction with a log: the entry becomes the record's address; nothing is lost, so nothing is asked but
// that the record has been handed to write(). allkeys-* and volatile-* delete as a cache does; on a cluster
// an EvictionChoice says which of the two, and deletes. All take samples into the pool and then its best
// candidates, each looked up again under its shard's lock.
#include <algorithm>
#include <array>
#include <boost/container/small_vector.hpp>
#include <cstdlib>
#include <span>
#include <utility>

#include "base/hashing/hash.h"
#include "base/random/thread_rng.h"
#include "engine/format/pages.h"
#include "engine/index/record_ttl.h"
#include "engine/store_impl.h"

namespace torc {
namespace {

// Rounds of sampling without finding anything to evict before that's taken for "there is nothing".
constexpr unsigned kFruitlessRounds = 64, kBusyRounds = 4;
// After so many such rounds, the largest shards may hold nothing to evict, and every other round ignores sizes.
constexpr unsigned kWeightedRounds = 4;
constexpr unsigned kBucketsPerRound = 16;
// One of so many rounds looks at pages: with the default of five samples that finds more than the rounds evict.
constexpr unsigned kRoundsForPages = 3;
// A round under a volatile-* policy takes at most so many times its usual number of samples.
constexpr uint64_t kMostDilution = 128;
// Records that take less than one part in so many of maxmemory are not searched for among the cold entries.
constexpr uint64_t kRestShare = 64;
constexpr unsigned kRoundsBeforeRest = 8;
constexpr int64_t kRestMs = 100;

/// Walks on from `position` until it has `wanted` records or the round has no bucket left. The records are seldom in
/// the processor's cache, so they are all prefetched before the caller looks at the first.
auto gather_resident(HashIndex& table, uint64_t& position, unsigned wanted, unsigned& buckets) {
    boost::container::small_vector<Record*, 32> records;
    for (; position < HashIndex::kEndPosition && records.size() < wanted && buckets < kBucketsPerRound; ++buckets)
        position = table.walk(position, [&](IndexEntry entry, HashIndex::Place) {
            if (!entry.is_cold()) __builtin_prefetch(records.emplace_back(entry.record()));
        });
    return records;
}

/// Draws one of a shard's slots in proportion to its entries, unless `is_even`.
unsigned draw_slot(std::span<const HashIndex> slots, bool is_even, Rng& rng) {
    uint64_t entries = 0;
    for (const HashIndex& slot : slots) entries += slot.size();
    if (is_even || entries == 0) return static_cast<unsigned>(rng.below(slots.size()));
    unsigned drawn = 0;
    for (uint64_t index = rng.below(entries); index >= slots[drawn].size(); ++drawn) index -= slots[drawn].size();
    return drawn;
}

bool is_lfu(MaxmemoryPolicy policy) {
    return policy == MaxmemoryPolicy::allkeys_lfu || policy == MaxmemoryPolicy::volatile_lfu;
}

}  // namespace

void Store::set_memory_policy(uint64_t maxmemory, MaxmemoryPolicy policy, unsigned samples,
                              unsigned lfu_log_factor, unsigned lfu_decay_minutes, bool keeps_keys) {
    Impl& im = *impl_;
    std::lock_guard guard(im.evict_mutex);
    im.pool.clear();
    std::ranges::for_each(im.samplers, &ShardSampler::invalidate);
    im.recall = {};
    im.rest.until_used_bytes.store(0, std::memory_order_relaxed);
    im.policy.store(keeps_keys ? MaxmemoryPolicy::noeviction : policy, std::memory_order_relaxed);
    im.lfu.store(is_lfu(policy), std::memory_order_relaxed);
    im.lrm.store(policy == MaxmemoryPolicy::allkeys_lrm || policy == MaxmemoryPolicy::volatile_lrm,
                 std::memory_order_relaxed);
    im.samples.store(std::max(1U, samples), std::memory_order_relaxed);
    im.lfu_log_factor.store(lfu_log_factor, std::memory_order_relaxed);
    im.lfu_decay_minutes.store(lfu_decay_minutes, std::memory_order_relaxed);
    im.maxmemory.store(maxmemory, std::memory_order_relaxed);
    const auto above = static_cast<int64_t>(maxmemory / (16 * kShards));
    im.report_above.store(maxmemory == 0 ? Impl::kReportAbove : std::min(above, Impl::kReportAbove),
                          std::memory_order_relaxed);
    for (Impl::Shard& shard : im.shards) {
        if (!shard.lock.try_lock()) continue;  // reports with its next change
        im.used.fetch_add(std::exchange(shard.unreported, 0), std::memory_order_relaxed);
        shard.lock.unlock();
    }
}

void Store::touch(Record* record, int64_t now_ms) {
    const Impl& im = *impl_;
    uint32_t access = lru_access(now_ms);
    if (im.lfu.load(std::memory_order_relaxed)) {
        const unsigned counter =
            lfu_counter(record->access(), now_ms, im.lfu_decay_minutes.load(std::memory_order_relaxed));
        access = lfu_access(
            lfu_increment(counter, im.lfu_log_factor.load(std::memory_order_relaxed), thread_rng().next()),
            now_ms);
    }
    // No write, no dirty cache line.
    if (access != record->access() && !im.lrm.load(std::memory_order_relaxed)) record->set_access(access);
}

void Store::note_change(Record* record, int64_t now_ms) {
    if (impl_->lrm.load(std::memory_order_relaxed)) record->set_access(lru_access(now_ms));
}

uint64_t Store::idle_seconds(const Record* record, int64_t now_ms) const {
    return lru_idle_seconds(record->access(), now_ms);
}

unsigned Store::frequency(const Record* record, int64_t now_ms) const {
    return lfu_counter(record->access(), now_ms, impl_->lfu_decay_minutes.load(std::memory_order_relaxed));
}

void Store::set_idle_seconds(Record* record, uint64_t seconds, int64_t now_ms) {
    if (impl_->lfu.load(std::memory_order_relaxed)) return;
    record->set_access(static_cast<uint32_t>(lru_access(now_ms) - seconds) & 0xffffff);
}

void Store::set_frequency(Record* record, unsigned frequency, int64_t now_ms) {
    if (impl_->lfu.load(std::memory_order_relaxed)) record->set_access(lfu_access(frequency, now_ms));
}

uint64_t Store::used_bytes() const {
    return static_cast<uint64_t>(std::max<int64_t>(0, impl_->used.load(std::memory_order_relaxed)));
}

void Store::set_other_bytes(uint64_t bytes) {
    const auto now = static_cast<int64_t>(bytes);
    impl_->used.fetch_add(now - impl_->other.exchange(now), std::memory_order_relaxed);
}

uint64_t Store::other_bytes() const {
    return static_cast<uint64_t>(impl_->other.load(std::memory_order_relaxed));
}

uint64_t Store::maxmemory() const {
    return impl_->maxmemory.load(std::memory_order_relaxed);
}

bool Store::has_cold(SpaceId db, ShardId shard) const {
    const Impl::DbSpace* const space = impl_->space(db);
    return space != nullptr && space->parts[shard].keys.get() > space->parts[shard].resident.get();
}

bool Store::has_freed_all() const {
    return impl_->flushed_count.load(std::memory_order_relaxed) == 0;
}

void Store::count_bytes(int64_t change) {
    impl_->used.fetch_add(change, std::memory_order_relaxed);
}

bool Store::unload(SpaceId db, SlotId slot, Record* record) {
    Impl& im = *impl_;
    if (!im.logging() || record->pinned() || record->pending() || !im.may_unload(record)) return false;
    const Impl::Where w = im.where(db, slot);
    im.unload(w, record, Impl::place_of(w.table, hash64(record->key(), im.hash_seed), record));
    return true;
}

uint64_t Store::Impl::eviction_score(const Record* record, int64_t expire_at_ms, int64_t now_ms) const {
    if (lfu.load(std::memory_order_relaxed))
        return 255 - lfu_counter(record->access(), now_ms, lfu_decay_minutes.load(std::memory_order_relaxed));
    switch (policy.load(std::memory_order_relaxed)) {
        case MaxmemoryPolicy::volatile_ttl:
            return UINT64_MAX - static_cast<uint64_t>(expire_at_ms);
        case MaxmemoryPolicy::allkeys_random:
        case MaxmemoryPolicy::volatile_random:
            return thread_rng().next() >> 1;
        default:
            return lru_idle_seconds(record->access(), now_ms);
    }
}

bool Store::Impl::Pressure::only_volatile() const {
    return choice == nullptr && is_volatile(policy);
}

/// Estimates how many records of this kind the part has for eviction. Needs no lock.
uint64_t Store::Impl::weight_of(Sampled kind, ShardSampler::Part at, const Pressure& pressure) const {
    const DbSpace* const s = space(at.db);
    if (s == nullptr) return 0;
    const Part& part = s->parts[at.shard];
    const bool is_cold = kind == Sampled::cold_keys;
    const int64_t records = is_cold ? part.keys.get() - part.resident.get() : part.resident.get();
    if (records <= 0) return 0;
    if (pressure.choice != nullptr && (is_cold || !logging()) && !pressure.choice->may_take_of(at.shard)) return 0;
    return std::min(static_cast<uint64_t>(records), pressure.only_volatile() ? part.keys_with_ttl() : UINT64_MAX);
}

std::optional<ShardSampler::Part> Store::Impl::draw_part(Sampled kind, const Pressure& pressure) {
    ShardSampler& sampler = samplers[std::to_underlying(kind)];
    if (!sampler.is_stale(pressure.now_ms)) {
        // Cold keys can wait for the next snapshot. To miss a resident record could mean -OOM.
        if (sampler.empty() && kind == Sampled::cold_keys) return std::nullopt;
        if (!sampler.empty()) {
            const ShardSampler::Part drawn = sampler.draw(rng, pressure.is_even);
            if (weight_of(kind, drawn, pressure) != 0) return drawn;
        }
    }
    sampler.reset(pressure.now_ms);
    for (SpaceId keys = 0; keys < options.databases; ++keys) {
        const SpaceId db = kind == Sampled::pages ? pages_of(keys) : keys;
        if (space(db) == nullptr) continue;
        for (ShardId shard = 0; shard < kShards; ++shard) sampler.add({db, shard}, weight_of(kind, {db, shard}, pressure));
    }
    if (sampler.empty()) return std::nullopt;
    return sampler.draw(rng, pressure.is_even);
}

std::optional<ShardSampler::Part> Store::Impl::pick_part(const Pressure& pressure) {
    // A deletion takes the pages of a large value with its key; a choice may want them unloaded instead.
    if (pressure.policy != MaxmemoryPolicy::noeviction && (pressure.choice == nullptr || !logging()))
        return draw_part(Sampled::keys, pressure);
    const bool has_pages_first = rng.one_in(kRoundsForPages);
    const auto drawn = draw_part(has_pages_first ? Sampled::pages : Sampled::keys, pressure);
    return drawn ? drawn : draw_part(has_pages_first ? Sampled::keys : Sampled::pages, pressure);
}

static bool is_position_name(std::string_view name) {
    return name.size() == PageName::kBytes && load_le<uint64_t>(name.data()) == kPositionCollection;
}

static bool is_home_record(const Record& record) {
    return record.type() == kHomeType && record.key().size() == PageName::kBytes &&
           load_le<PageNumber>(record.key().data() + sizeof(uint64_t)) == PageName::kHome;
}

bool Store::Impl::may_unload(const Record* record) const {
    if (is_table_backed(record)) return true;
    return !record->dirty() && record->address() && log->is_written(record->address());
}

/// Logs a dirty page whole, so that it can be unloaded once that is written. False when the log takes nothing.
bool Store::Impl::clean_for_unloading(Store& store, const Where& w, Record* record, Pressure& pressure) {
    pressure.unwritten = true;
    if (!logging() || !log->has_room() || log->state() != Log::State::ok) return false;
    if (!checkpoints.has_room.load(std::memory_order_relaxed)) return false;
    store.begin(evict_batch, pressure.now_ms);
    log_whole(store, evict_batch, w.shard.dirty.of(record));
    store.commit(evict_batch);
    return true;
}

/// What may become of a resident record of the slot, whose shard is locked.
EvictionChoice::Verdict Store::Impl::judge(const Pressure& pressure, SlotId slot,
                                           const Record& record) const {
    using Fate = EvictionChoice::Fate;
    // The position of a consensus group is pinned for good. Waiting for it would never refuse a write.
    if (record.pinned() && is_position_name(record.key())) return {};
    if (record.pinned() && is_home_record(record)) return {};  // so is the home of a renamed key's pages
    // For a moment only: by a command that was fetched for, or is being logged.
    if (record.pinned() || record.pending()) return {Fate::busy, false, kNoExpiry};
    if (pressure.policy == MaxmemoryPolicy::noeviction) return {Fate::unloads, false, record.expire_at_ms()};
    if (pressure.choice == nullptr) {
        const int64_t ttl_at_ms = key_ttl_at_ms(record);
        return {pressure.only_volatile() && ttl_at_ms == kNoExpiry ? Fate::stays : Fate::goes, false, ttl_at_ms};
    }
    const EvictionChoice::Verdict verdict = pressure.choice->judge(slot, record);
    return verdict.fate == Fate::unloads && !logging() ? EvictionChoice::Verdict{} : verdict;
}

/// Offers some records of the part to the pool. The shard is locked.
void Store::Impl::sample(SpaceId db, ShardId shard, Pressure& pressure) {
    using Fate = EvictionChoice::Fate;
    DbSpace* const s = space(db);
    if (s == nullptr) return;
    const unsigned wanted = samples.load(std::memory_order_relaxed);
    unsigned seen = 0;
    auto offer = [&](Record* record, SlotId slot) {
        const EvictionChoice::Verdict verdict = judge(pressure, slot, *record);
        pressure.busy |= verdict.fate == Fate::busy;
        if (verdict.fate == Fate::busy && pressure.choice != nullptr) ++seen;  // its neighbours will be busy too
        if (verdict.fate == Fate::stays || verdict.fate == Fate::busy) return;
        ++seen;
        if (verdict.fate == Fate::unloads && !record->dirty() && !may_unload(record)) {
            pressure.unwritten = true;
            return;
        }
        const uint64_t score =
            verdict.first ? UINT64_MAX : eviction_score(record, verdict.expire_at_ms, pressure.now_ms);
        pool.offer({score, hash64(record->key(), hash_seed), slot, db});
    };
    if (pressure.only_volatile()) {
        // The wheel lists the keys with a TTL, and hashes with fields that expire. The more of those there
        // are, the more tries it takes to find a key that may be evicted.
        const ExpiryWheel* wheel = shards[shard].wheel.get();
        const Part& part = s->parts[shard];
        const uint64_t dilution = (wheel == nullptr ? 0 : wheel->size()) / std::max<uint64_t>(part.keys_with_ttl(), 1);
        const uint64_t tries = 2 * uint64_t{wanted} * std::clamp<uint64_t>(dilution, 1, kMostDilution);
        for (uint64_t i = 0; wheel != nullptr && i < tries && seen < wanted; ++i) {
            const ExpiryWheel::Ref* ref = wheel->sample(rng.next());
            if (ref == nullptr || space(ref->db()) != s) continue;
            s->tables[ref->slot()].match(ref->hash, [&](IndexEntry entry, HashIndex::Place) {
                if (!entry.is_cold() && entry.record()->has_expiry()) offer(entry.record(), ref->slot());
                return false;
            });
        }
        if (seen != 0 || part.table_backed.get() == 0) return;  // the wheel may lack table-backed records
    }
    const unsigned first = draw_slot({&s->tables[shard * kSlotsPerShard], kSlotsPerShard}, pressure.is_even, rng);
    unsigned buckets = 0;
    for (unsigned i = 0; i < kSlotsPerShard && seen < wanted && buckets < kBucketsPerRound; ++i) {
        const auto slot = static_cast<SlotId>(shard * kSlotsPerShard + (first + i) % kSlotsPerShard);
        HashIndex& table = s->tables[slot];
        if (table.size() == 0) continue;
        uint64_t position = rng.below(HashIndex::kEndPosition);
        while (position < HashIndex::kEndPosition && seen < wanted && buckets < kBucketsPerRound)
            for (Record* const record : gather_resident(table, position, wanted - seen, buckets)) offer(record, slot);
    }
}

/// One round of sampling. Returns false when no shard holds anything that the policy evicts.
bool Store::Impl::sample_some_part(Pressure& pressure) {
    const auto picked = pick_part(pressure);
    if (!picked) return false;
    const auto [db, shard] = *picked;
    const std::unique_lock guard(shards[shard].lock, std::try_to_lock);
    pressure.busy |= !guard.owns_lock();
    if (!guard.owns_lock() || space(db) == nullptr) return true;
    sample(db, shard, pressure);
    note_for_recall(pressure);
    return true;
}

/// The resident record that was sampled; null when it's gone.
Record* Store::Impl::find_candidate(const Where& w, uint64_t hash, HashIndex::Place& place) const {
    Record* found = nullptr;
    w.table.match(hash, [&](IndexEntry entry, HashIndex::Place at) {
        if (entry.is_cold() || hash64(entry.record()->key(), hash_seed) != hash) return false;
        found = entry.record();
        place = at;
        return true;
    });
    return found;
}

void Store::Impl::unload(const Where& w, Record* record, HashIndex::Place place) {
    if (is_table_backed(record))
        unload_table_backed(w, record, place);
    else
        HashIndex::replace(place, IndexEntry::cold(record->address()));
    account_record(w, record, -1);
    Record::destroy(record);
    w.shard.unloaded.add(1);
}

/// Begins a rest if records are rare in a large index. Meanwhile they may exceed maxmemory by their share.
bool Store::Impl::begin_rest(const StoreStats& stats, int64_t now_ms) {
    constexpr uint64_t kLargeIndexBytes = 1 << 20, kIndexBytesPerRareRecord = 512;
    const uint64_t bound = maxmemory.load(std::memory_order_relaxed);
    if (stats.record_bytes > bound / kRestShare ||
        stats.index_bytes < std::max(kLargeIndexBytes, stats.resident_keys * kIndexBytesPerRareRecord))
        return false;
    const auto used_now = static_cast<uint64_t>(used.load(std::memory_order_relaxed));
    rest.has_room.store(used_now <= bound + stats.record_bytes, std::memory_order_relaxed);
    rest.since_ms.store(now_ms, std::memory_order_relaxed);
    rest.until_used_bytes.store(used_now + bound / kRestShare, std::memory_order_relaxed);
    return true;
}

bool Store::eviction_rests(int64_t now_ms) const {
    const Impl::Rest& rest = impl_->rest;
    return used_bytes() < rest.until_used_bytes.load(std::memory_order_relaxed) &&
           std::abs(now_ms - rest.since_ms.load(std::memory_order_relaxed)) < kRestMs;
}

/// Unloads or deletes the candidate, whose shard is locked. Returns false if it stays for now.
bool Store::Impl::evict_candidate(Store& store, WriteBatch& batch, const EvictionPool::Candidate& candidate,
                                  bool is_recalled, Pressure& pressure,
                                  const std::function<void(DbId, std::string_view)>& on_evicted) {
    using Fate = EvictionChoice::Fate;
    if (!exists(candidate.db, candidate.slot)) return false;
    const Where w = where(candidate.db, candidate.slot);
    HashIndex::Place place = nullptr;
    Record* const victim = find_candidate(w, candidate.hash, place);
    // It may have gone, or be needed, since it was chosen.
    if (victim == nullptr || (is_recalled && victim->access() != candidate.score)) return false;
    const Fate fate = judge(pressure, candidate.slot, *victim).fate;
    if (fate == Fate::unloads || (is_recalled && fate == Fate::stays && logging())) {
        if (victim->dirty() && clean_for_unloading(store, w, victim, pressure)) ++pressure.handled;
        if (!may_unload(victim)) return false;
        unload(w, victim, place);
        return true;
    }
    if (fate != Fate::goes) return false;
    if (is_recalled) ++recall.evicted;
    if (pressure.choice != nullptr) {
        pressure.choice->take(candidate.slot, *victim);
        return true;
    }
    on_evicted(candidate.db, victim->key());
    store.begin(batch, pressure.now_ms);
    store.erase(batch, candidate.db, {victim->key(), candidate.hash, candidate.slot}, victim, Removal::evicted);
    store.commit(batch);
    return true;
}

bool Store::evict_step(WriteBatch& batch, int64_t now_ms, unsigned budget,
                       const std::function<void(DbId, std::string_view)>& on_evicted,
                       EvictionChoice* choice) {
    Impl& im = *impl_;
    const uint64_t bound = im.maxmemory.load(std::memory_order_relaxed);
    const auto above = [&] {
        return used_bytes() > bound + (choice == nullptr ? 0 : choice->promised_bytes());
    };
    if (bound == 0 || !above()) return true;
    Impl::Pressure pressure{.policy = im.policy.load(std::memory_order_relaxed), .now_ms = now_ms};
    const bool unloads = pressure.policy == MaxmemoryPolicy::noeviction;
    if (!unloads) pressure.choice = choice;
    if (unloads && !im.logging()) return false;
    if (eviction_rests(now_ms)) return im.rest.has_room.load(std::memory_order_relaxed);
    std::unique_lock guard(im.evict_mutex, std::try_to_lock);
    // Another thread is at it. That is enough unless the writers outrun it.
    if (!guard.owns_lock() && used_bytes() <= bound + bound / 16) return true;
    if (!guard.owns_lock()) guard.lock();

    unsigned fruitless = 0;
    while (above() && pressure.handled < budget) {
        if (!unloads && frees_pages()) return true;  // what was evicted is still being freed
        const bool has_recalled = !im.recall.keys.empty();
        if (fruitless == kRoundsBeforeRest && !has_recalled && im.begin_rest(stats(), now_ms))
            return im.rest.has_room.load(std::memory_order_relaxed);
        // On a cluster, all of a node's own keys are busy while the most evictions are under way.
        if (pressure.choice != nullptr && pressure.busy && fruitless >= kBusyRounds) return true;
        if (fruitless >= kFruitlessRounds) {
            // Samples miss records that are few among many cold ones; the counters know of them.
            const bool missed = unloads && used_bytes() <= bound + stats().record_bytes;
            // Those, and what waits for the log to be written or is locked by others, can go a moment later.
            return pressure.busy || ((missed || pressure.unwritten) && im.log->state() == Log::State::ok);
        }
        if (im.logging() && !unloads && !im.log->has_room()) return true;
        if (!has_recalled) ++fruitless;
        if (fruitless == kWeightedRounds) std::ranges::for_each(im.samplers, &ShardSampler::invalidate);
        pressure.is_even = fruitless > kWeightedRounds && fruitless % 2 == 1 && !pressure.busy;
        EvictionPool::Candidate candidate;
        if (has_recalled) {
            candidate = im.recall.keys.back();
            im.recall.keys.pop_back();
        } else if (!im.sample_some_part(pressure)) {
            im.begin_rest(stats(), now_ms);
            return false;
        } else if (!im.pool.take(candidate)) {
            continue;
        }
        Impl::Shard& shard = im.shards[shard_of(candidate.slot)];
        const std::unique_lock home(shard.lock, std::try_to_lock);
        pressure.busy |= !home.owns_lock();
        if (!home.owns_lock()) continue;
        // Freed bytes count at once. In the shard's own tally they would cancel out against new records, and the
        // caller would take the step for fruitless.
        const int64_t unreported = std::exchange(shard.unreported, 0);
        if (im.evict_candidate(*this, batch, candidate, has_recalled, pressure, on_evicted)) {
            ++pressure.handled;
            fruitless = 0;
        }
        im.used.fetch_add(std::exchange(shard.unreported, unreported), std::memory_order_relaxed);
    }
    return true;
}

}  // namespace torc
