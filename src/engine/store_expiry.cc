// Expiry wheels: noting, judging, removing.
#include <algorithm>

#include "base/hashing/hash.h"
#include "engine/index/record_ttl.h"
#include "engine/log/record_heads.h"
#include "engine/store_impl.h"

namespace torc {
namespace {

constexpr size_t kSweepEvery = 64;  // references added between two sweeps of an overfull wheel
constexpr size_t kSweep = 2 * kSweepEvery;
constexpr unsigned kPerHold = 64;         // references judged under one hold of a shard's lock

// Keys on disk are read together, so that neighbours in the log come with one read.
constexpr size_t kWorthReading = 1 << 14;
constexpr int64_t kColdExpiryDelayMs = 1000;

// A hash with expired fields comes up again after so long, in case they haven't been removed.
constexpr int64_t kFieldsAgainMs = 200, kColdFieldsAgainMs = 5000;

bool has_expired(const Record& record, int64_t now_ms) {
    return record.has_expiry() && record.expire_at_ms() <= now_ms;
}

}  // namespace

void Store::Impl::note_expiry(Shard& shard, DbId db, SlotId slot, uint64_t hash, int64_t at_ms) {
    if (at_ms > ExpiryWheel::kMaxTime) return;
    if (shard.wheel == nullptr) shard.wheel = std::make_unique<ExpiryWheel>(clock.wall_ms());
    if (shard.wheel->is_past(at_ms) && shard.wheel->is_past(clock.wall_ms()))
        shard.wheel->rewind(clock.wall_ms());
    const size_t before = shard.wheel->size();
    shard.wheel->add(ExpiryWheel::Ref::of(db, slot, hash, at_ms));
    if (shard.wheel->size() % kSweepEvery == 0) sweep_wheel(shard);
    report(shard, static_cast<int64_t>(sizeof(ExpiryWheel::Ref)) *
                      (static_cast<int64_t>(shard.wheel->size()) - static_cast<int64_t>(before)));
    shard.next_due.store(shard.wheel->next_due_ms(), std::memory_order_relaxed);
}

/// For a record that has just come into RAM, if older hint files didn't say which hashes have such fields.
void Store::Impl::note_field_expiry(SpaceId db, SlotId slot, uint64_t hash, const Record& record) {
    if (const int64_t at_ms = first_field_expiry_ms(record.type(), record.value()); at_ms != kNoExpiry)
        note_expiry(shards[shard_of(slot)], static_cast<DbId>(db), slot, hash, at_ms);
}

/// At the start: reads the expiring hashes whose hint files don't say whether their keys have a TTL.
void Store::Impl::count_expiring_by_fields(std::vector<LogAddress> hashes) {
    if (hashes.empty()) return;
    std::ranges::sort(hashes, {}, &LogAddress::units);
    LogSnapshot(*segments).read(hashes, [&](size_t, const RecordHead* head) {
        if (head != nullptr && expires_by_fields(head->type, head->value, head->expire_at_ms))
            where(head->db, static_cast<SlotId>(head->slot % kSlots)).part.expires_by_fields.add(1);
    });
}

void Store::Impl::sweep_wheel(Shard& shard) {
    size_t live = 0;
    const auto index = static_cast<size_t>(&shard - shards.data());
    for (const auto& slot : spaces)
        if (const DbSpace* s = slot.load(std::memory_order_acquire))  // keys in tables have no reference
            live += std::min(s->parts[index].expires.count(), s->index_entries(static_cast<ShardId>(index)));
    if (!shard.wheel->overfull(live)) return;
    std::vector<ExpiryWheel::Ref> refs;
    shard.wheel->sweep(kSweep, refs);
    ExpiryWheel::Ref last{};
    for (const ExpiryWheel::Ref& ref : refs) {
        const DueKey key = judge(ref, INT64_MIN);
        if (key.what == Due::stale) continue;
        // Noted for the time the record has now, so that references to one key become equal and fall
        // together.
        const auto kept =
            key.what == Due::ahead ? ExpiryWheel::Ref::of(ref.db(), ref.slot(), ref.hash, key.at_ms) : ref;
        if (kept != last) shard.wheel->add(kept);
        last = kept;
    }
}

Store::Impl::DueKey Store::Impl::judge(const ExpiryWheel::Ref& ref, int64_t now_ms) {
    DueKey key;
    DbSpace* const s = space(ref.db());
    if (s == nullptr) return key;
    s->tables[ref.slot()].match(ref.hash, [&](IndexEntry entry, HashIndex::Place) {
        if (entry.is_cold()) {
            if (key.what == Due::stale) key = {Due::cold, 0, nullptr, entry.address()};
            return false;
        }
        Record* const record = entry.record();
        const int64_t at = first_expiry_ms(*record);
        if (at == kNoExpiry || hash64(record->key(), hash_seed) != ref.hash) return false;
        if (at > now_ms)
            key = {Due::ahead, at, nullptr, {}};
        else
            key = {Due::due, at, record, {}};
        return true;
    });
    return key;
}

/// Notes what has come due but isn't in RAM: which keys they are, only reading them tells.
void Store::Impl::note_due_cold(std::vector<DueCold>& due) {
    if (due.empty()) return;
    std::lock_guard guard(due_cold_mutex);
    if (due_cold.empty()) due_cold_since_ms.store(clock.wall_ms(), std::memory_order_relaxed);
    due_cold.insert(due_cold.end(), due.begin(), due.end());
    due_cold_count.store(due_cold.size(), std::memory_order_relaxed);
    used.fetch_add(static_cast<int64_t>(due.size() * sizeof(DueCold)), std::memory_order_relaxed);
    due.clear();
}

bool Store::cold_expiries_wait(int64_t now_ms) const {
    const size_t count = impl_->due_cold_count.load(std::memory_order_relaxed);
    return count >= kWorthReading || impl_->table_expiries_wait(now_ms) ||
           (count != 0 && std::abs(now_ms - impl_->due_cold_since_ms.load(std::memory_order_relaxed)) >=
                              kColdExpiryDelayMs);
}

unsigned Store::expire_cold(int64_t now_ms, const OnExpired& on_expired) {
    Impl& im = *impl_;
    std::vector<Impl::DueCold> due;
    {
        std::lock_guard guard(im.due_cold_mutex);
        due.swap(im.due_cold);
        im.due_cold_count.store(0, std::memory_order_relaxed);
    }
    std::ranges::sort(due, {}, [](const Impl::DueCold& one) { return one.address.units; });
    std::vector<LogAddress> addresses;
    addresses.reserve(due.size());
    for (const Impl::DueCold& one : due) addresses.push_back(one.address);
    WriteBatch batch;
    unsigned removed = 0;
    std::vector<bool> was_read(due.size());
    (void)LogSnapshot(*im.segments).read(addresses, [&](size_t i, const RecordHead* head) {
        was_read[i] = true;
        removed += expire_one_cold(batch, now_ms, due[i].ref, due[i].address, head, on_expired) ? 1 : 0;
    });
    constexpr int64_t kRetryReadMs = 5000;
    for (size_t i = 0; i < due.size(); ++i) {
        if (was_read[i]) continue;
        const ExpiryWheel::Ref& ref = due[i].ref;
        Impl::Shard& shard = im.shards[shard_of(ref.slot())];
        const std::lock_guard guard(shard.lock);
        im.note_expiry(shard, ref.db(), ref.slot(), ref.hash, now_ms + kRetryReadMs);
    }
    im.used.fetch_sub(static_cast<int64_t>(due.size() * sizeof(Impl::DueCold)), std::memory_order_relaxed);
    return removed + im.expire_in_tables(*this, now_ms, on_expired);
}

/// Removes the record at the address if it's the reference's key and its time has passed.
bool Store::expire_one_cold(WriteBatch& batch, int64_t now_ms, const ExpiryWheel::Ref& ref,
                            LogAddress address, const RecordHead* head, const OnExpired& on_expired) {
    Impl& im = *impl_;
    if (head != nullptr && (head->slot != ref.slot() || head->db != ref.db() ||
                            hash64(head->key, im.hash_seed) != ref.hash))
        return false;  // another key with the same tag
    while (im.logging() && !im.log->has_room() && im.log->state() == Log::State::ok) im.log->flush();
    const bool writable = !im.logging() || im.log->has_room();
    Impl::Shard& shard = im.shards[shard_of(ref.slot())];
    std::lock_guard guard(shard.lock);
    const bool still_there = im.exists(ref.db(), ref.slot()) &&
                             Impl::place_of(im.where(ref.db(), ref.slot()).table, ref.hash, address) != nullptr;
    if (!writable || !still_there) {
        // It was moved, changed or fetched meanwhile: the wheel tells again.
        im.note_expiry(shard, ref.db(), ref.slot(), ref.hash, ref.at_ms());
        return false;
    }
    // What can't be read stays: a damaged entry never just goes.
    const int64_t due_ms = head == nullptr ? kNoExpiry : first_expiry_ms(head->type, head->value, head->expire_at_ms);
    if (due_ms == kNoExpiry) return false;
    if (head->expire_at_ms == kNoExpiry || head->expire_at_ms > now_ms) {
        const bool has_due_fields = due_ms <= now_ms;
        im.note_expiry(shard, ref.db(), ref.slot(), ref.hash, has_due_fields ? now_ms + kColdFieldsAgainMs : due_ms);
        if (has_due_fields) on_expired(ref.db(), {head->key, head->type, head->value, due_ms, true});
        return false;
    }
    StoredRecord stored;
    stored.type = head->type;
    stored.value = head->value;
    stored.expire_at_ms = head->expire_at_ms;
    stored.padded_size = head->padded_size;
    begin(batch, now_ms);
    erase_cold(batch, ref.db(), {head->key, ref.hash, ref.slot()}, address, stored, Removal::expired);
    on_expired(ref.db(), {head->key, head->type, head->value, head->expire_at_ms});
    commit(batch);
    return true;
}

int64_t Store::average_ttl_ms(DbId db, int64_t now_ms) {
    constexpr unsigned kShardsAsked = 32;
    constexpr unsigned kKeysAsked = 8;  // of a shard
    Impl& im = *impl_;
    Rng rng(static_cast<uint64_t>(now_ms));
    ShardSampler shards;
    if (const Impl::DbSpace* const space = im.space(db))
        for (ShardId s = 0; s < kShards; ++s) shards.add({db, s}, space->parts[s].keys_with_ttl());
    int64_t sum = 0, keys = 0;
    for (unsigned asked = 0; asked < kShardsAsked && !shards.empty(); ++asked) {
        const ShardId s = shards.draw(rng, false).shard;
        const Impl::DbSpace* const space = im.space(db);
        if (space == nullptr) return 0;
        if (space->parts[s].keys_with_ttl() == 0 || !im.shards[s].lock.try_lock()) continue;
        const ExpiryWheel* const wheel = im.shards[s].wheel.get();  // none while all times are beyond its reach
        for (unsigned k = 0; wheel != nullptr && k < kKeysAsked; ++k) {
            const ExpiryWheel::Ref* const ref = wheel->sample(rng.next());
            if (ref == nullptr || ref->db() != db || ref->at_ms() <= now_ms) continue;
            const Impl::DueKey key = im.judge(*ref, INT64_MAX);
            // Whether a record on disk expires by its key's TTL is known only where all records do.
            const bool is_known = key.what == Impl::Due::cold && space->parts[s].expires_by_fields.get() == 0;
            const int64_t at_ms =
                key.record != nullptr ? key_ttl_at_ms(*key.record) : (is_known ? ref->at_ms() : kNoExpiry);
            if (at_ms <= now_ms) continue;
            sum += at_ms - now_ms;
            ++keys;
        }
        im.shards[s].lock.unlock();
    }
    return keys == 0 ? 0 : sum / keys;
}

unsigned Store::expire_step(WriteBatch& batch, int64_t now_ms, unsigned part, unsigned of, unsigned budget,
                            const OnExpired& on_expired) {
    Impl& im = *impl_;
    TORC_CHECK(of > 0 && of <= kShards && part < of);
    unsigned looked_at = 0;
    std::vector<ExpiryWheel::Ref> due;
    std::vector<Impl::DueCold> cold;
    const unsigned mine = (kShards - part + of - 1) / of;
    auto& from = im.expire_from[part % im.expire_from.size()];
    const unsigned first = from.load(std::memory_order_relaxed);
    for (unsigned i = 0; i < mine && looked_at < budget; ++i) {
        Impl::Shard& shard = im.shards[part + (first + i) % mine * of];
        // Several short holds rather than a long one.
        for (unsigned hold = 0; hold <= budget / kPerHold && looked_at < budget; ++hold) {
            if (shard.next_due.load(std::memory_order_relaxed) > now_ms) break;
            if (im.logging() && !im.log->has_room()) return looked_at;
            if (!shard.lock.try_lock()) break;
            due.clear();
            const size_t before = shard.wheel->size();
            shard.wheel->take_due(now_ms, std::min<size_t>(kPerHold, budget - looked_at), due);
            looked_at += static_cast<unsigned>(due.size());
            begin(batch, now_ms);
            for (const ExpiryWheel::Ref& ref : due) {
                const Impl::DueKey key = im.judge(ref, now_ms);
                if (key.what == Impl::Due::ahead) {
                    shard.wheel->add(ExpiryWheel::Ref::of(ref.db(), ref.slot(), ref.hash, key.at_ms));
                } else if (key.what == Impl::Due::due && !has_expired(*key.record, now_ms)) {
                    shard.wheel->add(ExpiryWheel::Ref::of(ref.db(), ref.slot(), ref.hash, now_ms + kFieldsAgainMs));
                    on_expired(ref.db(), {key.record->key(), key.record->type(), key.record->value(), key.at_ms, true});
                } else if (key.what == Impl::Due::due) {
                    on_expired(ref.db(), {key.record->key(), key.record->type(), key.record->value(),
                                          key.record->expire_at_ms()});
                    erase(batch, ref.db(), {key.record->key(), ref.hash, ref.slot()}, key.record,
                          Removal::expired);
                } else if (key.what == Impl::Due::cold) {
                    // Which of the entries with this tag is the key's can't be seen from here.
                    im.space(ref.db())->tables[ref.slot()].match(
                        ref.hash, [&](IndexEntry entry, HashIndex::Place) {
                            if (entry.is_cold()) cold.push_back({ref, entry.address()});
                            return false;
                        });
                }
            }
            commit(batch);
            im.report(shard, static_cast<int64_t>(sizeof(ExpiryWheel::Ref)) *
                                 (static_cast<int64_t>(shard.wheel->size()) - static_cast<int64_t>(before)));
            shard.next_due.store(shard.wheel->next_due_ms(), std::memory_order_relaxed);
            shard.lock.unlock();
            im.note_due_cold(cold);
        }
    }
    from.store((first + 1) % mine, std::memory_order_relaxed);
    return looked_at;
}

}  // namespace torc
