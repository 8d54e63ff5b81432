// Opening, loading, finding keys.
#include "engine/store.h"

#include <algorithm>

#include "engine/store_impl.h"

namespace torc {

Store::Impl::Impl(Disk& disk_in, const Clock& clock_in, const Options& options_in)
    : disk(disk_in), clock(clock_in), options(options_in), rng(options_in.random_seed) {
    for (unsigned i = 0; i < physical.size(); ++i) {
        physical[i].store(static_cast<DbId>(i), std::memory_order_relaxed);
        logged_physical[i] = static_cast<DbId>(i);
    }
}

Store::Impl::~Impl() {
    for (auto& slot : spaces)
        if (DbSpace* space = slot.exchange(nullptr)) flushed.push_back({space, 0, 0, true});
    for (Flushed& item : flushed) {
        free_space(item, UINT64_MAX);
        delete item.space;
    }
}

Store::Impl::DbSpace& Store::Impl::make_space(SpaceId db) {
    DbSpace* space = spaces[db].load(std::memory_order_acquire);
    if (__builtin_expect(space != nullptr, 1)) return *space;
    std::unique_ptr<DbSpace> made;
    {
        std::lock_guard guard(flushed_mutex);
        if (!spare_spaces.empty()) {
            made = std::move(spare_spaces.back());
            spare_spaces.pop_back();
        }
    }
    if (made == nullptr) made = std::make_unique<DbSpace>();
    if (spaces[db].compare_exchange_strong(space, made.get(), std::memory_order_acq_rel))
        return *made.release();
    std::lock_guard guard(flushed_mutex);
    spare_spaces.push_back(std::move(made));  // another shard was first
    return *space;
}

HashIndex::Place Store::Impl::place_of(HashIndex& table, uint64_t hash, const Record* record) {
    HashIndex::Place found = nullptr;
    table.match(hash, [&](IndexEntry entry, HashIndex::Place place) {
        if (entry.is_cold() || entry.record() != record) return false;
        found = place;
        return true;
    });
    return found;
}

HashIndex::Place Store::Impl::place_of(HashIndex& table, uint64_t hash, LogAddress address) {
    HashIndex::Place found = nullptr;
    table.match(hash, [&](IndexEntry entry, HashIndex::Place place) {
        if (!entry.is_cold() || entry.address() != address) return false;
        found = place;
        return true;
    });
    return found;
}

void Store::Impl::replace_record(const Where& w, uint64_t hash, Record* old, Record* record) {
    const HashIndex::Place place = place_of(w.table, hash, old);
    TORC_CHECK(place != nullptr);
    HashIndex::replace(place, IndexEntry::resident(record));
    account_record(w, record, +1);
    account_record(w, old, -1);
    Record::destroy(old);
}

Store::Store() = default;
Store::~Store() = default;

Result<std::unique_ptr<Store>> Store::open(Disk& disk, const Clock& clock, const Options& options) {
    std::unique_ptr<Store> store(new Store());
    store->impl_ = std::make_unique<Impl>(disk, clock, options);
    auto segments = SegmentSet::open(disk, options.directory, options.random_seed, options.databases);
    if (!segments) return fail(segments.error());
    store->impl_->segments = std::move(*segments);
    store->impl_->hash_seed = store->impl_->segments->hash_seed();
    return store;
}

Result<RecoveryReport> Store::load() {
    Impl& im = *impl_;
    TORC_CHECK(im.log == nullptr);
    auto expected = [&im](SlotId slot, SpaceId db, uint64_t keys) {
        const Impl::Where w = im.where(db, slot);
        im.change_index(w, [&](HashIndex::Context& context) { w.table.reserve(keys, context); });
    };
    RecoveryReport of_tables;
    if (auto opened = im.open_tables(of_tables); !opened) return fail(opened.error());
    std::vector<LogAddress> unclassified;
    std::vector<RecoveredKey> homes;
    auto on_key = [&im, &unclassified, &homes](const RecoveredKey& key) {
        if (im.has_tables()) im.note_recovered(key);
        if (key.is_deletion) return;
        if (__builtin_expect(holds_pages(key.db) && key.type == kCondemnedType, 0))
            im.note_condemned({key.db, key.slot, key.hash, {}, 0});
        if (__builtin_expect(holds_pages(key.db) && key.type == kHomeType, 0)) homes.push_back(key);
        const Impl::Where w = im.where(key.db, key.slot);
        im.change_index(w, [&](HashIndex::Context& context) {
            w.table.insert(key.hash, IndexEntry::cold(key.address), context);
        });
        w.part.keys.add(1);
        im.has_unknown_hashes |= key.fields == RecoveredKey::Fields::unknown;
        // Due at once, since only the record tells when its first field expires.
        if (key.fields == RecoveredKey::Fields::expire) im.note_expiry(w.shard, key.db, key.slot, key.hash, 0);
        if (key.expire_at_ms == kNoExpiry) return;
        w.part.expires.add(1);
        if (key.expiry == RecoveredKey::Expiry::fields) w.part.expires_by_fields.add(1);
        if (key.expiry == RecoveredKey::Expiry::unknown) unclassified.push_back(key.address);
        if (key.fields != RecoveredKey::Fields::expire)
            im.note_expiry(w.shard, key.db, key.slot, key.hash, key.expire_at_ms);
    };
    auto on_progress = [&im](double done) { im.progress.store(done, std::memory_order_relaxed); };
    auto report = im.segments->recover(expected, on_key, on_progress);
    if (!report) return fail(report.error());
    report->unreadable_ranges += of_tables.unreadable_ranges;
    report->messages.insert(report->messages.end(), of_tables.messages.begin(), of_tables.messages.end());
    im.count_tables(*report);
    if (auto redone = im.redo(*report); !redone) return fail(redone.error());
    im.count_expiring_by_fields(std::move(unclassified));
    for (const RecoveredKey& home : homes)
        if (auto loaded = load_home_record(home); !loaded) return fail(loaded.error());
    for (size_t i = 0; i < report->databases.size() && i < im.physical.size(); ++i) {
        im.physical[i].store(report->databases[i], std::memory_order_relaxed);
        im.logged_physical[i] = report->databases[i];
    }
    if (im.options.all_types) {
        const auto admitted = SegmentSetWriter::of(*im.segments).admit_all_types();
        if (!admitted) return fail(admitted.error());
        im.admits_deltas = *admitted;
    }
    auto log = Log::open(*im.segments, im.clock, report->highest_lsn + 1, im.options.log);
    if (!log) return fail(log.error());
    im.log = std::move(*log);
    im.log_on.store(im.options.log_enabled, std::memory_order_relaxed);
    im.logs_deltas.store(im.options.log_enabled && im.admits_deltas, std::memory_order_relaxed);
    limit_dirty_bytes(UINT64_MAX);
    im.start_merges(*this);
    im.progress.store(1, std::memory_order_relaxed);
    return report;
}

double Store::load_progress() const {
    return impl_->progress.load(std::memory_order_relaxed);
}

uint64_t Store::hash_seed() const {
    return impl_->hash_seed;
}

void Store::prefetch_table(SpaceId db, const KeyRef& key) const {
    __builtin_prefetch(&impl_->shards[key.shard()], 1);
    if (const Impl::DbSpace* space = impl_->space(db)) __builtin_prefetch(&space->tables[key.slot]);
}

void Store::prefetch_bucket(SpaceId db, const KeyRef& key) const {
    if (const Impl::DbSpace* space = impl_->space(db)) space->tables[key.slot].prefetch_bucket(key.hash);
}

void Store::prefetch_record(SpaceId db, const KeyRef& key) const {
    if (const Impl::DbSpace* space = impl_->space(db)) space->tables[key.slot].prefetch_record(key.hash);
}

HashIndex* Store::table(SpaceId db, SlotId slot) {
    Impl::DbSpace* const space = impl_->space(db);
    return space == nullptr ? nullptr : &space->tables[slot];
}

Lookup Store::lookup(SpaceId db, const KeyRef& key) {
    Lookup result;
    Impl::DbSpace* const space = impl_->space(db);
    if (space == nullptr) {
        if (impl_->has_tables()) result = impl_->look_in_table(db, key, {});
        return result;
    }
    space->tables[key.slot].match(key.hash, [&](IndexEntry entry, HashIndex::Place) {
        if (!entry.is_cold()) {
            Record* const record = entry.record();
            if (record->key() != key.bytes) return false;
            result = {Lookup::State::resident, record, {}};
            return true;
        }
        // A record in RAM is sure, a cold one only likely: it's the answer if there's nothing better.
        if (result.state == Lookup::State::absent) result = {Lookup::State::cold, nullptr, entry.address()};
        return false;
    });
    if (result.state == Lookup::State::absent && impl_->has_tables()) result = impl_->look_in_table(db, key, {});
    return result;
}

Lookup Store::lookup_except(SpaceId db, const KeyRef& key, const std::vector<LogAddress>& not_these) {
    Lookup result;
    Impl::DbSpace* const space = impl_->space(db);
    if (space == nullptr) return impl_->has_tables() ? impl_->look_in_table(db, key, not_these) : result;
    space->tables[key.slot].match(key.hash, [&](IndexEntry entry, HashIndex::Place) {
        if (!entry.is_cold()) {
            if (entry.record()->key() != key.bytes) return false;
            result = {Lookup::State::resident, entry.record(), {}};
            return true;
        }
        if (result.state == Lookup::State::absent &&
            std::ranges::find(not_these, entry.address()) == not_these.end())
            result = {Lookup::State::cold, nullptr, entry.address()};
        return false;
    });
    if (result.state == Lookup::State::absent && impl_->has_tables()) result = impl_->look_in_table(db, key, not_these);
    return result;
}

bool Store::install(SpaceId db, const KeyRef& key, LogAddress address, const StoredRecord& stored) {
    if (address.is_in_table()) return impl_->install_from_table(db, key, address, stored);
    if (!impl_->exists(db, key.slot)) return false;
    const Impl::Where w = impl_->where(db, key.slot);
    if (stored.value_damaged) {
        w.shard.damaged_reads.add(1);
        return false;
    }
    const HashIndex::Place place = Impl::place_of(w.table, key.hash, address);
    if (place == nullptr || stored.key != key.bytes || stored.kind != format::RecordKind::put) return false;
    Record* record = Record::create(stored.key, stored.type, stored.value, stored.expire_at_ms);
    record->set_address(address);
    record->set_pinned(true);
    record->set_access(impl_->fresh_access(impl_->clock.wall_ms()));
    HashIndex::replace(place, IndexEntry::resident(record));
    impl_->account_record(w, record, +1);
    if (impl_->has_unknown_hashes) impl_->note_field_expiry(db, key.slot, key.hash, *record);
    w.shard.cold_reads.add(1);
    return true;
}

void Store::unpin(SpaceId db, const KeyRef& key) {
    const Lookup found = lookup(db, key);
    if (found.state == Lookup::State::resident) found.record->set_pinned(false);
}

DbId Store::physical_db(unsigned logical) const {
    TORC_CHECK(logical < impl_->physical.size());
    return impl_->physical[logical].load(std::memory_order_relaxed);
}

Lsn Store::shard_lsn(ShardId shard) const {
    return impl_->shards[shard].lsn.load(std::memory_order_relaxed);
}

ShardLock& Store::shard_lock(ShardId shard) {
    if (__builtin_expect(shard == kUndeclaredKeys, 0)) return impl_->undeclared_keys;
    return impl_->shards[shard].lock;
}
Log& Store::log() {
    return *impl_->log;
}
SegmentSet& Store::segments() {
    return *impl_->segments;
}
bool Store::log_enabled() const {
    return impl_->logging();
}

void Store::quiescent(unsigned thread) {
    impl_->reclaimer.quiescent(thread);
}
void Store::offline(unsigned thread) {
    impl_->reclaimer.offline(thread);
}

}  // namespace torc
