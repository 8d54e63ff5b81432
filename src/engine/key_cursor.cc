#include "engine/key_cursor.h"

#include <algorithm>
#include <utility>

#include "base/hashing/hash.h"
#include "engine/tier/table_address.h"

namespace torc {
namespace {

WalkedKey walked_in_memory(Record& record, DbId db) {
    WalkedKey key;
    key.key = record.key();
    key.value = record.value();
    key.expire_at_ms = record.expire_at_ms();
    key.type = record.type();
    key.db = db;
    key.record = &record;
    return key;
}

template <class Stored>
WalkedKey walked_on_disk(const Stored& stored, LogAddress address) {
    WalkedKey key;
    key.key = stored.key;
    key.value = stored.value;
    key.expire_at_ms = stored.expire_at_ms;
    key.type = stored.type;
    key.db = stored.db;
    key.slot = stored.slot;
    key.value_length = stored.value_length;
    key.padded_size = stored.padded_size;
    key.value_damaged = stored.value_damaged;
    key.state = stored.value_damaged ? WalkedKey::State::damaged : WalkedKey::State::sound;
    key.address = address;
    return key;
}

WalkedKey walked_without_name(WalkedKey::State state, LogAddress address) {
    WalkedKey key;
    key.state = state;
    key.address = address;
    return key;
}

WalkedKey walked_lost_block(SlotId slot) {
    WalkedKey key;
    key.state = WalkedKey::State::lost_block;
    key.slot = slot;
    return key;
}

}  // namespace

Result<void> KeyCursor::read_record(LogAddress address, const Visit& visit) const {
    const Result<StoredRecord> stored = store_->read(address);
    if (stored) {
        WalkedKey key = walked_on_disk(*stored, address);
        key.stored = &*stored;
        visit(key);
    } else if (stored.error().kind != ErrorKind::corrupt) {
        return fail(stored.error());
    } else if (address.is_in_table()) {
        visit(walked_lost_block(table_address::point_of(address).slot));
    } else {
        visit(walked_without_name(WalkedKey::State::lost_record, address));
    }
    return {};
}

/// A table's entry is read at once, while its block is cached. The log's records are read after the walk of
/// the index, which a visit may then change.
template <class List>
Result<void> KeyCursor::walk_entries(const List& list, const Visit& visit) const {
    Result<void> status;
    std::vector<LogAddress> in_log;
    const auto on_entry = [&](Record* record, LogAddress address) {
        if (!status) return;
        if (record != nullptr)
            visit(walked_in_memory(*record, db_));
        else if (address.is_in_table())
            status = read_record(address, visit);
        else if (log_reads_ == LogReads::deferred)
            visit(walked_without_name(WalkedKey::State::unread, address));
        else
            in_log.push_back(address);
    };
    list(std::cref(on_entry));  // a std::function holds a reference without allocating
    for (size_t i = 0; i < in_log.size() && status; ++i) status = read_record(in_log[i], visit);
    return status;
}

Result<void> KeyCursor::walk_slot(SlotId slot, const Visit& visit) const {
    return walk_entries([&](auto on_entry) { store_->walk_slot(db_, slot, on_entry); }, visit);
}

Result<void> KeyCursor::walk_shard(ShardId shard, const Visit& visit) const {
    for (unsigned slot = shard * kSlotsPerShard; slot < (shard + 1U) * kSlotsPerShard; ++slot)
        if (auto walked = walk_slot(static_cast<SlotId>(slot), visit); !walked) return walked;
    return {};
}

Result<uint64_t> KeyCursor::walk_bucket(uint64_t position, const Visit& visit) const {
    const auto list = [&](auto on_entry) { position = store_->scan_bucket(db_, position, on_entry); };
    if (const auto walked = walk_entries(list, visit); !walked) return fail(walked.error());
    return position;
}

std::unique_lock<ShardLock> KeyCursor::lock_bucket(uint64_t position) const {
    std::unique_lock lock(store_->shard_lock(Store::scan_shard(position)));
    if (store_->scan_would_block(db_, position)) {
        lock.unlock();  // commands shouldn't wait for this read
        store_->read_ahead_of_scan(db_, position, 1);
        lock.lock();
    }
    return lock;
}

Result<uint64_t> KeyCursor::walk_buckets(uint64_t position, const Visit& visit) const {
    constexpr unsigned kMaxSteps = 32;
    constexpr size_t kMaxBytes = 32 << 10, kGuessedBytes = 1024;
    size_t bytes = 0;
    const Visit counting = [&](const WalkedKey& key) {
        bytes += key.has_name() ? key.key.size() + key.value.size() : kGuessedBytes;
        visit(key);
    };
    const ShardId shard = Store::scan_shard(position);
    for (unsigned steps = 1;; ++steps) {
        const auto next = walk_bucket(position, counting);
        if (!next) return next;
        position = *next;
        if (position == 0 || Store::scan_shard(position) != shard) return 0;
        if (steps == kMaxSteps || bytes >= kMaxBytes || store_->scan_would_block(db_, position))
            return position;
    }
}

Result<void> KeyCursor::walk_hash(SlotId slot, uint64_t hash, const Visit& visit) const {
    return walk_entries([&](auto on_entry) { store_->match_hash(db_, slot, hash, on_entry); }, visit);
}

Result<void> KeyCursor::walk_random(ShardId shard, uint64_t random, const Visit& visit) const {
    const Lookup drawn = store_->random_entry(db_, shard, random);
    if (drawn.state == Lookup::State::absent) return {};
    return walk_entries([&](auto on_entry) { on_entry(drawn.record, drawn.address); }, visit);
}

void KeyCursor::walk_index(SlotId slot, const Visit& visit, Among among) const {
    const auto on_entry = [&](Record* record, LogAddress address) {
        visit(record != nullptr ? walked_in_memory(*record, db_)
                                : walked_without_name(WalkedKey::State::unread, address));
    };
    store_->walk_slot(db_, slot, on_entry, among);
}

Record* KeyCursor::load(const WalkedKey& key) const {
    if (key.record != nullptr) return key.record;
    const KeyRef ref{key.key, hash64(key.key, store_->hash_seed()), key.slot};
    if (!store_->install(db_, ref, key.address, *key.stored)) return nullptr;
    store_->unpin(db_, ref);
    return store_->lookup(db_, ref).record;
}

void KeyCursor::note_slots(unsigned first, unsigned end, const Visit& visit) {
    const auto on_entry = [&](Record* record, LogAddress address) {
        record != nullptr ? visit(walked_in_memory(*record, db_)) : note_record(address);
    };
    for (unsigned slot = first; slot < end; ++slot)
        store_->walk_slot(db_, static_cast<SlotId>(slot), on_entry, Among::outside_table);
    note_table(first, end);
}

void KeyCursor::note_table(unsigned first, unsigned end) {
    TableSlice slice = store_->table_slice(db_, shard_of(static_cast<SlotId>(first)));
    if (!slice.empty()) in_tables_.push_back({std::move(slice), first, end});
}

void KeyCursor::note_record(LogAddress address) {
    if (!log_) log_.emplace(store_->segments());
    log_->keep(address);
    in_log_.push_back(address);
}

Result<void> KeyCursor::read_noted_log(const Visit& visit) {
    const std::optional<LogSnapshot> log = std::exchange(log_, std::nullopt);
    if (!log) return {};
    std::vector<LogAddress> addresses = std::exchange(in_log_, {});
    std::ranges::sort(addresses, {}, &LogAddress::units);
    return log->read(addresses, [&](size_t i, const RecordHead* head) {
        visit(head != nullptr ? walked_on_disk(*head, addresses[i])
                              : walked_without_name(WalkedKey::State::lost_record, addresses[i]));
    });
}

Result<void> KeyCursor::read_noted(const Visit& visit) {
    const std::vector<TableSlots> tables = std::exchange(in_tables_, {});
    if (auto read = read_noted_log(visit); !read) return read;
    const auto on_record = [&](const RecordView& record, LogAddress address) {
        visit(walked_on_disk(record, address));
    };
    for (const TableSlots& slots : tables) {
        for (unsigned slot = slots.first; slot < slots.end; ++slot) {
            auto read = slots.slice.read(slot, slot + 1, on_record);
            if (!read && read.error().kind != ErrorKind::corrupt) return read;
            if (!read) visit(walked_lost_block(static_cast<SlotId>(slot)));
        }
    }
    return {};
}

}  // namespace torc
