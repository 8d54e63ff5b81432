#include "engine/store/store_expiry.h"

#include <algorithm>
#include <cstdlib>

#include "engine/index/record_ttl.h"
#include "engine/index/shard_sampler.h"

namespace torc {
namespace {

constexpr int64_t kTableExpiryDelayMs = 1000;  // so that a pass finds a second's worth
constexpr int64_t kTableDueAgainMs = 5000;
constexpr size_t kDuePerTable = 256;  // before it is the next table's turn
constexpr size_t kDuePerPass = 1 << 14;
constexpr unsigned kPerHold = 64;  // references judged under one hold of a shard's lock

// Keys on disk are read together, so that neighbours in the log come with one read.
constexpr size_t kWorthReading = 1 << 14;
constexpr int64_t kColdExpiryDelayMs = 1000;

// A hash with expired fields comes up again after so long, in case they haven't been removed.
constexpr int64_t kFieldsAgainMs = 200, kColdFieldsAgainMs = 5000;

bool has_expired(const Record& record, int64_t now_ms) {
    return record.has_expiry() && record.expire_at_ms() <= now_ms;
}

}  // namespace

/// Notes what has come due but isn't in RAM: which keys they are, only reading them tells.
void StoreExpiry::note_due_cold(std::vector<DueCold>& due) {
    if (due.empty()) return;
    std::lock_guard guard(due_cold_mutex_);
    if (due_cold_.empty()) due_cold_since_ms_.store(index_.clock.wall_ms(), std::memory_order_relaxed);
    due_cold_.insert(due_cold_.end(), due.begin(), due.end());
    due_cold_count_.store(due_cold_.size(), std::memory_order_relaxed);
    index_.used.fetch_add(static_cast<int64_t>(due.size() * sizeof(DueCold)), std::memory_order_relaxed);
    due.clear();
}

/// Removes the record at the address if it's the reference's key and its time has passed.
bool StoreExpiry::expire_one_cold(WriteBatch& batch, int64_t now_ms, const ExpiryWheel::Ref& ref,
                                  LogAddress address, const RecordHead* head, const OnExpired& on_expired) {
    if (head != nullptr &&
        (head->slot != ref.slot() || head->db != ref.db() || hash64(head->key, index_.hash_seed) != ref.hash))
        return false;  // another key with the same tag
    const bool writable = index_.wait_for_log_room();
    StoreShard& shard = index_.shards[shard_of(ref.slot())];
    std::lock_guard guard(shard.lock);
    const bool still_there = index_.exists(ref.db(), ref.slot()) &&
                             place_in(index_.where(ref.db(), ref.slot()).table, ref.hash, address) != nullptr;
    if (!writable || !still_there) {
        // It was moved, changed or fetched meanwhile: the wheel tells again.
        index_.note_expiry(shard, ref.db(), ref.slot(), ref.hash, ref.at_ms());
        return false;
    }
    // What can't be read stays: a damaged entry never just goes.
    const int64_t due_ms =
        head == nullptr ? kNoExpiry : first_expiry_ms(head->type, head->value, head->expire_at_ms);
    if (due_ms == kNoExpiry) return false;
    if (head->expire_at_ms == kNoExpiry || head->expire_at_ms > now_ms) {
        const bool has_due_fields = due_ms <= now_ms;
        index_.note_expiry(shard, ref.db(), ref.slot(), ref.hash,
                           has_due_fields ? now_ms + kColdFieldsAgainMs : due_ms);
        if (has_due_fields) on_expired(ref.db(), {head->key, head->type, head->value, due_ms, true});
        return false;
    }
    StoredRecord stored;
    stored.type = head->type;
    stored.value = head->value;
    stored.expire_at_ms = head->expire_at_ms;
    stored.padded_size = head->padded_size;
    records_.begin(batch, now_ms);
    on_expired(ref.db(), {head->key, head->type, head->value, head->expire_at_ms});
    records_.erase_cold(batch, ref.db(), {head->key, ref.hash, ref.slot()}, address, stored,
                        RecordStore::Removal::expired);
    records_.commit(batch);
    return true;
}

bool StoreExpiry::table_expiries_wait(int64_t now_ms) const {
    if (!index_.tables.is_active() || index_.table_hook != nullptr) return false;
    const int64_t until_ms = table_expiry_paused_until_ms_.load(std::memory_order_relaxed);
    // A longer pause means that the clock was set back.
    if (until_ms > now_ms && until_ms <= now_ms + 2 * kTableExpiryDelayMs) return false;
    for (unsigned shard = 0; shard < kShards; ++shard)
        if (index_.tables.next_due_ms(static_cast<ShardId>(shard)) <= now_ms - kTableExpiryDelayMs)
            return true;
    return false;
}

unsigned StoreExpiry::expire_in_tables(int64_t now_ms, const OnExpired& on_expired) {
    if (!index_.tables.is_active() || index_.table_hook != nullptr) return 0;
    unsigned removed = 0;
    size_t handled = 0;
    WriteBatch batch;
    // The pass goes round until no table has more, since one table may hold most of the keys.
    for (unsigned idle = 0; idle < kShards && handled < kDuePerPass;) {
        ++idle;
        const auto shard =
            static_cast<ShardId>(table_expiry_shard_.fetch_add(1, std::memory_order_relaxed) % kShards);
        if (index_.tables.next_due_ms(shard) > now_ms) continue;
        const bool is_writable = index_.wait_for_log_room();
        const auto table = index_.tables.table(shard);
        std::vector<TableDue> dues;
        if (!is_writable || !table->take_due(now_ms, kDuePerTable, dues))
            table_expiry_paused_until_ms_.store(now_ms + kTableExpiryDelayMs, std::memory_order_relaxed);
        for (const TableDue& due : dues) removed += expire_in_table(batch, *table, due, now_ms, on_expired);
        handled += dues.size();
        if (dues.size() >= kDuePerTable) idle = 0;
        index_.tables.update_next_due(shard);
    }
    return removed;
}

/// Returns how many keys it removed.
unsigned StoreExpiry::expire_in_table(WriteBatch& batch, const ShardTable& table, const TableDue& due,
                                      int64_t now_ms, const OnExpired& on_expired) {
    const auto db = static_cast<DbId>(due.space);
    const ShardTier& tier = index_.tables.tier(shard_of(due.slot));
    ShardLock& lock = index_.shards[shard_of(due.slot)].lock;
    const auto counts = [&] {
        return tier.table.get() == &table && tier.shows(db);
    };  // a new table has its own list
    if (const std::lock_guard guard(lock); !counts()) return 0;
    unsigned removed = 0;
    bool is_due_again = false;
    const TablePoint point{due.slot, due.space, table_position(due.hash)};
    const auto read = table.read({point, point}, [&](const TableEntry& entry, LogAddress address) {
        const int64_t due_ms = first_expiry_ms(entry.type, entry.value, entry.expire_at_ms);
        const std::lock_guard guard(lock);
        if (!counts() || tier.is_superseded(db, entry.key) || due_ms == kNoExpiry || due_ms > now_ms) return;
        if (entry.expire_at_ms == kNoExpiry || entry.expire_at_ms > now_ms) {
            is_due_again = true;  // in case the caller fails to remove the fields
            return on_expired(db, {entry.key.bytes, entry.type, entry.value, due_ms, true});
        }
        records_.begin(batch, now_ms);
        on_expired(db, {entry.key.bytes, entry.type, entry.value, entry.expire_at_ms});
        if (Record* const copy = index_.resident(db, entry.key))
            records_.erase(batch, db, entry.key, copy, RecordStore::Removal::expired);
        else
            records_.erase_cold(batch, db, entry.key, address, table.stored(entry),
                                RecordStore::Removal::expired);
        records_.commit(batch);
        ++removed;
    });
    if (is_due_again || !read) table.repeat_due({now_ms + kTableDueAgainMs, due.hash, due.slot, due.space});
    return removed;
}

unsigned StoreExpiry::expire_step(WriteBatch& batch, int64_t now_ms, unsigned part, unsigned of,
                                  unsigned budget, const OnExpired& on_expired) {
    TORC_CHECK(of > 0 && of <= kShards && part < of);
    unsigned looked_at = 0;
    std::vector<ExpiryWheel::Ref> due;
    std::vector<DueCold> cold;
    const unsigned mine = (kShards - part + of - 1) / of;
    auto& from = expire_from_[part % expire_from_.size()];
    const unsigned first = from.load(std::memory_order_relaxed);
    for (unsigned i = 0; i < mine && looked_at < budget; ++i) {
        StoreShard& shard = index_.shards[part + (first + i) % mine * of];
        // Several short holds rather than a long one.
        for (unsigned hold = 0; hold <= budget / kPerHold && looked_at < budget; ++hold) {
            if (shard.next_due.load(std::memory_order_relaxed) > now_ms) break;
            if (index_.log_is_full()) return looked_at;
            if (!shard.lock.try_lock()) break;
            due.clear();
            const size_t before = shard.wheel->size();
            shard.wheel->take_due(now_ms, std::min<size_t>(kPerHold, budget - looked_at), due);
            looked_at += static_cast<unsigned>(due.size());
            records_.begin(batch, now_ms);
            for (const ExpiryWheel::Ref& ref : due) {
                const DueKey key = index_.find_due(ref, now_ms);
                if (key.what == DueKey::State::ahead) {
                    shard.wheel->add(ExpiryWheel::Ref::of(ref.db(), ref.slot(), ref.hash, key.at_ms));
                } else if (key.what == DueKey::State::due && !has_expired(*key.record, now_ms)) {
                    shard.wheel->add(
                        ExpiryWheel::Ref::of(ref.db(), ref.slot(), ref.hash, now_ms + kFieldsAgainMs));
                    on_expired(ref.db(),
                               {key.record->key(), key.record->type(), key.record->value(), key.at_ms, true});
                } else if (key.what == DueKey::State::due) {
                    on_expired(ref.db(), {key.record->key(), key.record->type(), key.record->value(),
                                          key.record->expire_at_ms()});
                    records_.erase(batch, ref.db(), {key.record->key(), ref.hash, ref.slot()}, key.record,
                                   RecordStore::Removal::expired);
                } else if (key.what == DueKey::State::cold) {
                    // Which of the entries with this tag is the key's can't be seen from here.
                    index_.space(ref.db())->tables[ref.slot()].match(
                        ref.hash, [&](IndexEntry entry, HashIndex::Place) {
                            if (entry.is_cold()) cold.push_back({ref, entry.address()});
                            return false;
                        });
                }
            }
            records_.commit(batch);
            index_.account_wheel(shard, before);
            shard.lock.unlock();
            note_due_cold(cold);
        }
    }
    from.store((first + 1) % mine, std::memory_order_relaxed);
    return looked_at;
}

bool StoreExpiry::cold_expiries_wait(int64_t now_ms) const {
    const size_t count = due_cold_count_.load(std::memory_order_relaxed);
    return count >= kWorthReading || table_expiries_wait(now_ms) ||
           (count != 0 &&
            std::abs(now_ms - due_cold_since_ms_.load(std::memory_order_relaxed)) >= kColdExpiryDelayMs);
}

unsigned StoreExpiry::expire_cold(int64_t now_ms, const OnExpired& on_expired) {
    std::vector<DueCold> due;
    {
        std::lock_guard guard(due_cold_mutex_);
        due.swap(due_cold_);
        due_cold_count_.store(0, std::memory_order_relaxed);
    }
    std::ranges::sort(due, {}, [](const DueCold& one) { return one.address.units; });
    std::vector<LogAddress> addresses;
    addresses.reserve(due.size());
    for (const DueCold& one : due) addresses.push_back(one.address);
    WriteBatch batch;
    unsigned removed = 0;
    std::vector<bool> was_read(due.size());
    (void)LogSnapshot(*index_.segments, addresses).read(addresses, [&](size_t i, const RecordHead* head) {
        was_read[i] = true;
        removed += expire_one_cold(batch, now_ms, due[i].ref, due[i].address, head, on_expired) ? 1 : 0;
    });
    constexpr int64_t kRetryReadMs = 5000;
    for (size_t i = 0; i < due.size(); ++i) {
        if (was_read[i]) continue;
        const ExpiryWheel::Ref& ref = due[i].ref;
        StoreShard& shard = index_.shards[shard_of(ref.slot())];
        const std::lock_guard guard(shard.lock);
        index_.note_expiry(shard, ref.db(), ref.slot(), ref.hash, now_ms + kRetryReadMs);
    }
    index_.used.fetch_sub(static_cast<int64_t>(due.size() * sizeof(DueCold)), std::memory_order_relaxed);
    return removed + expire_in_tables(now_ms, on_expired);
}

int64_t StoreExpiry::average_ttl_ms(DbId db, int64_t now_ms) {
    constexpr unsigned kShardsAsked = 32;
    constexpr unsigned kKeysAsked = 8;  // of a shard
    Rng rng(static_cast<uint64_t>(now_ms));
    ShardSampler shards;
    if (const DbSpace* const space = index_.space(db))
        for (ShardId s = 0; s < kShards; ++s) shards.add({db, s}, space->parts[s].keys_with_ttl());
    int64_t sum = 0, keys = 0;
    for (unsigned asked = 0; asked < kShardsAsked && !shards.empty(); ++asked) {
        const ShardId s = shards.draw(rng, false).shard;
        const DbSpace* const space = index_.space(db);
        if (space == nullptr) return 0;
        if (space->parts[s].keys_with_ttl() == 0 || !index_.shards[s].lock.try_lock()) continue;
        const ExpiryWheel* const wheel =
            index_.shards[s].wheel.get();  // none while all times are beyond its reach
        for (unsigned k = 0; wheel != nullptr && k < kKeysAsked; ++k) {
            const ExpiryWheel::Ref* const ref = wheel->sample(rng.next());
            if (ref == nullptr || ref->db() != db || ref->at_ms() <= now_ms) continue;
            const DueKey key = index_.find_due(*ref, INT64_MAX);
            // Whether a record on disk expires by its key's TTL is known only where all records do.
            const bool is_known =
                key.what == DueKey::State::cold && space->parts[s].expires_by_fields.get() == 0;
            const int64_t at_ms =
                key.record != nullptr ? key_ttl_at_ms(*key.record) : (is_known ? ref->at_ms() : kNoExpiry);
            if (at_ms <= now_ms) continue;
            sum += std::min(at_ms - now_ms, ExpiryWheel::kMaxTime);  // the sum must not overflow
            ++keys;
        }
        index_.shards[s].lock.unlock();
    }
    return keys == 0 ? 0 : sum / keys;
}

}  // namespace torc
