#include "export/snapshot.h"

#include <utility>

#include "base/io/log.h"
#include "cluster/wire/slots.h"
#include "export/field_expiry_keys.h"
#include "rdb/portable_payload.h"
#include "types/hash/hash_value.h"

namespace torc {
namespace {

/// keep() buffers values up to this size. Beyond it, the thread that changes a key writes them itself.
constexpr size_t kMaxKeptBytes = 64 << 20;

}  // namespace

void Snapshot::begin(const Terms& terms) {
    terms_ = terms;
    for (unsigned db = 0; db < terms.databases; ++db) logical_[store_.physical_db(db)] = db;
    db_ = 0;
    cursor_ = 0;
    place_ = 0;
    unreadable_ = 0;
    status_ = {};
    missed_lock_.reset();
    spoiled_ = false;
    running_ = true;
}

double Snapshot::progress() const {
    return static_cast<double>(place_.load(std::memory_order_relaxed)) / (terms_.databases * kShards);
}

Snapshot::Names& Snapshot::names_of(unsigned db, ShardId shard) {
    std::vector<Names>& by_db = seen_[shard];
    if (by_db.empty()) by_db.resize(terms_.databases);
    return by_db[db];
}

std::optional<DumpedKey> Snapshot::dump(const StoredKey& key, std::string_view name,
                                        const FrozenValue* frozen) {
    if (key.expire_at_ms != kNoExpiry && key.expire_at_ms <= terms_.now_ms) return std::nullopt;
    auto dumped = frozen != nullptr ? frozen->dump(terms_.now_ms, terms_.compress)
                                    : dump_stored(key, nullptr, terms_.now_ms, terms_.compress);
    if (spoiled_) return std::nullopt;  // a flush may have removed its pages
    if (!dumped && frozen != nullptr && !frozen->read_status()) {
        status_ = frozen->read_status();
        return std::nullopt;
    }
    if (!dumped) {
        if (unreadable_.fetch_add(1) == 0)
            log_warning("Export: {:?} is damaged and left out; others may be, too", name);
        return std::nullopt;
    }
    if (terms_.field_expiry != nullptr && has_field_expiry(dumped->payload)) terms_.field_expiry->expect();
    return dumped;
}

bool Snapshot::freeze(const StoredKey& key, std::string_view name, PagePlace home) {
    if (!page_owner(key.type, key.value)) return false;
    if (terms_.field_expiry != nullptr && key.type == ValueType::hash && has_expiring_fields(key.value))
        terms_.field_expiry->expect();
    Frozen frozen{std::string(name), FrozenValue(store_, pages_, key, home)};
    const std::lock_guard guard(mutex_);
    frozen_.push_back(std::move(frozen));
    return true;
}

void Snapshot::add_key(unsigned db, std::string_view name, const DumpedKey& value) {
    const std::lock_guard guard(out_mutex_);
    if (terms_.field_expiry != nullptr)
        terms_.field_expiry->add_key(db, name, value.payload, value.expire_at_ms);
    else
        terms_.out->add_key(db, name, value.payload, value.expire_at_ms);
}

void Snapshot::write(const StoredKey& key, std::string_view name, Names& seen) {
    const auto [place, is_new] = seen.emplace(name);
    if (!is_new) return;
    PagePlace home{key.db, key.slot};
    if (const auto owner = page_owner(key.type, key.value))
        home = store_.home_of_pages(home, owner->collection);
    std::unique_lock home_lock(store_.shard_lock(shard_of(home.slot)), std::defer_lock);
    // Waiting with a lock held could deadlock with a script.
    if (shard_of(home.slot) != shard_of(key.slot) && !home_lock.try_lock()) {
        seen.erase(place);
        missed_lock_ = shard_of(home.slot);
        return;
    }
    if (freeze(key, name, home)) return;
    if (const auto dumped = dump(key, name)) add_key(logical_[key.db], name, *dumped);
}

void Snapshot::write_walked(const WalkedKey& key, Names& seen) {
    if (key.is_sound())
        write({static_cast<DbId>(key.db), key_slot(key.key), key.type, key.value, key.expire_at_ms}, key.key,
              seen);
    else if (unreadable_.fetch_add(1) == 0)
        log_warning("Export: keys in slots {}-{} are damaged and left out; others may be, too",
                    Store::scan_shard(cursor_) * kSlotsPerShard,
                    (Store::scan_shard(cursor_) + 1) * kSlotsPerShard - 1);
}

/// Walks one bucket of the index. Returns false at the end of the walk.
bool Snapshot::walk_bucket() {
    const ShardId shard = Store::scan_shard(cursor_);
    ShardLock& lock = store_.shard_lock(shard);
    lock.lock();
    if (const DbId db = store_.physical_db(db_); store_.scan_would_block(db, cursor_)) {
        lock.unlock();  // commands shouldn't wait for this read
        store_.read_ahead_of_scan(db, cursor_);
        lock.lock();
    }
    if (spoiled_) {
        lock.unlock();
        return false;
    }
    const DbId physical = store_.physical_db(db_);
    Names& seen = names_of(db_, shard);
    const auto next = KeyCursor(store_, physical).walk_bucket(cursor_, [&](const WalkedKey& key) {
        write_walked(key, seen);
    });
    if (!next) {
        status_ = fail(next.error());
        lock.unlock();
        return false;
    }
    if (const auto missed = std::exchange(missed_lock_, std::nullopt)) {
        lock.unlock();
        const std::lock_guard wait(store_.shard_lock(*missed));
        return true;  // the same bucket again
    }
    cursor_ = *next;
    const bool db_ends = cursor_ == 0;
    if (db_ends || Store::scan_shard(cursor_) != shard) {
        // keep() ignores this shard of this database from now on.
        place_.store(place_of(db_, shard) + 1, std::memory_order_relaxed);
        Names().swap(seen);
    }
    lock.unlock();
    if (db_ends) ++db_;
    return db_ < terms_.databases;
}

void Snapshot::write_kept() {
    std::unique_lock lock(mutex_);
    const std::vector<Kept> kept = std::exchange(kept_, {});
    kept_bytes_ = 0;
    lock.unlock();
    for (const Kept& each : kept) add_key(each.db, each.key, each.value);
}

void Snapshot::write_frozen() {
    std::unique_lock lock(mutex_);
    std::vector<Frozen> frozen = std::exchange(frozen_, {});
    lock.unlock();
    for (Frozen& each : frozen) {
        const StoredKey key = each.value.key();
        const auto dumped = spoiled_ || !status_ ? std::nullopt : dump(key, each.key, &each.value);
        each.value.release();
        if (dumped) add_key(logical_[key.db], each.key, *dumped);
    }
}

Snapshot::State Snapshot::step(unsigned budget) {
    bool more = true;
    for (unsigned buckets = 0; more && buckets < budget; ++buckets) more = walk_bucket();
    write_kept();
    write_frozen();
    if (more && !spoiled_ && status_) return State::goes_on;
    end();
    if (!status_) return State::failed;
    if (unreadable() != 0) terms_.out->add_lost_keys(unreadable());
    return spoiled_ ? State::spoiled : State::done;
}

/// Takes each shard's lock once, to wait for commands that are still in keep().
void Snapshot::end() {
    running_ = false;
    for (unsigned shard = 0; shard < kShards; ++shard) {
        ShardLock& lock = store_.shard_lock(static_cast<ShardId>(shard));
        lock.lock();
        std::vector<Names>().swap(seen_[shard]);
        lock.unlock();
    }
    write_kept();
    write_frozen();
}

void Snapshot::keep(DbId physical, const KeyRef& key) {
    if (!running_ || spoiled_) return;
    const unsigned db = logical_[physical];
    if (place_of(db, key.shard()) < place_.load(std::memory_order_relaxed)) return;
    if (!names_of(db, key.shard()).emplace(key.bytes).second) return;
    const Lookup found = store_.lookup(physical, key);
    if (found.state != Lookup::State::resident) return;  // the key doesn't exist yet
    const Record& record = *found.record;
    const StoredKey stored{physical, key.slot, record.type(), record.value(), record.expire_at_ms()};
    if (freeze(stored, key.bytes, store_.home_of_key(physical, key))) return;
    auto dumped = dump(stored, key.bytes);
    if (!dumped) return;
    std::unique_lock lock(mutex_);
    kept_bytes_ += dumped->payload.size();
    kept_.push_back({db, std::string(key.bytes), std::move(*dumped)});
    const bool is_full = kept_bytes_ > kMaxKeptBytes;
    lock.unlock();
    if (is_full) write_kept();
}

}  // namespace torc
