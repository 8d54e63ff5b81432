#include "keyspace/key_walk.h"

#include <memory>
#include <utility>

#include "base/text/glob.h"
#include "keyspace/keyspace.h"

namespace torc {

uint64_t KeyWalk::size() const {
    Store& store = run_.store;
    if (store.has_exact_counts() || !run_.locks.holds(Store::kUndeclaredKeys))
        return store.db_size(physical_);
    // The dispatcher waits for exact counts before DBSIZE, but can't know that a script will call it.
    run_.locks.widen_to_all();
    uint64_t keys = 0;
    const KeyCursor cursor(store, physical_, KeyCursor::LogReads::deferred);
    const auto count = [&](const WalkedKey& key) {
        keys += key.state == WalkedKey::State::lost_block ? 0 : 1;
    };
    for (ShardId shard = 0; shard < kShards; ++shard) check_read(cursor.walk_shard(shard, count));
    return keys;
}

uint64_t KeyWalk::expires() const {
    return run_.store.db_expires(physical_);
}

uint64_t KeyWalk::keys_in(ShardId shard) const {
    return run_.store.shard_size(physical_, shard);
}

bool KeyWalk::lock(ShardId shard) {
    if (run_.locks.holds_all() || run_.locks.try_take_one(shard)) return true;
    run_.walk.lock_missed = true;
    return false;
}

/// True if a walk over the shard must go through step_ahead(), because it would wait for a table.
bool KeyWalk::walks_ahead(ShardId shard) const {
    return !run_.walk.read_in_place && run_.store.table_generation(shard) != 0;
}

/// Returns null if the step must be read first.
const StepsAhead::Step* KeyWalk::step_ahead(StepsAhead::Unit unit, uint64_t cursor) {
    check_earlier_reads();
    if (run_.walk.steps == nullptr) run_.walk.steps = std::make_shared<StepsAhead>();
    const StepsAhead::Place place{unit, physical_, cursor};
    const StepsAhead::Step* const step = run_.walk.steps->find(place);
    if (step == nullptr && run_.walk.task == nullptr)
        run_.walk.task = [steps = run_.walk.steps, &store = run_.store, place] {
            return steps->read(store, place);
        };
    return step;
}

KeyCursor KeyWalk::key_cursor() const {
    using LogReads = KeyCursor::LogReads;
    return KeyCursor(run_.store, physical_,
                     run_.walk.read_in_place ? LogReads::in_place : LogReads::deferred);
}

void KeyWalk::refuse(KeyRefused refused) const {
    // The dispatcher would run an unfinished command again.
    run_.walk.wanted.clear();
    run_.walk.listing = nullptr;
    run_.walk.task = nullptr;
    throw std::move(refused);
}

void KeyWalk::check_read(const Result<void>& read) const {
    if (read) return;
    run_.walk_error = std::string(kWalkReadFailed) + read.error().message;
    refuse({run_.walk_error});
}

void KeyWalk::check_earlier_reads() const {
    if (run_.walk.task_result) check_read(*run_.walk.task_result);
}

void KeyWalk::visit_listed(const NamedKey& key, const Visit& visit) const {
    if (key.state != WalkedKey::State::sound) {
        check_damage(key);
        if (key.state != WalkedKey::State::damaged) return;
    }
    if (key.expire_at_ms != kNoExpiry && key.expire_at_ms <= run_.now_ms) return;
    if (run_.cells != nullptr && is_lock_table(key.name)) return;
    const DatabaseKey name = run_.cells != nullptr ? split_cell_name(key.name) : DatabaseKey{db_, key.name};
    if (name.db == db_) visit(name.key, key.type);
}

void KeyWalk::visit_names(const NameList& names, const Visit& visit) const {
    check_lost(names.lost_records());
    names.visit([&](const NamedKey& key) { visit_listed(key, visit); });
}

void KeyWalk::visit_key(const WalkedKey& key, const Visit& visit) {
    if (key.state == WalkedKey::State::lost_record) return check_lost({&key.address, 1});
    if (key.state != WalkedKey::State::unread) {
        if (const auto listed = NamedKey::of(key)) visit_listed(*listed, visit);
        return;
    }
    const auto known = run_.walk.cold_names->find(key.address.units);
    const ColdName* const name =
        known == run_.walk.cold_names->end() ? run_.names_ahead.find(key.address.units) : &known->second;
    if (name == nullptr) {
        check_earlier_reads();
        return run_.walk.wanted.push_back(key.address);
    }
    WalkedKey read;
    read.key = name->key;
    read.value = name->cell;
    read.expire_at_ms = name->expire_at_ms;
    read.type = name->type;
    read.state = name->state;
    read.address = key.address;
    visit_key(read, visit);
}

uint64_t KeyWalk::scan(uint64_t cursor, const Visit& visit) {
    // KEYS has all locks, and needs one step. EXEC has them too, but can't wait for the disk.
    if (!run_.locks.holds_all() || run_.walk.read_in_place) return scan_step(cursor, visit);
    list(visit);
    return 0;
}

uint64_t KeyWalk::scan_step(uint64_t cursor, const Visit& visit) {
    const ShardId shard = Store::scan_shard(cursor);
    if (walks_ahead(shard)) {
        const StepsAhead::Step* const step = step_ahead(StepsAhead::Unit::bucket, cursor);
        if (step != nullptr) visit_names(step->names, visit);
        return step != nullptr ? step->next : 0;
    }
    if (!lock(shard)) return 0;
    const auto next = key_cursor().walk_bucket(cursor, [&](const WalkedKey& key) { visit_key(key, visit); });
    if (!next) check_read(fail(next.error()));
    return *next;
}

void KeyWalk::scan_slot(SlotId slot, size_t limit, const Visit& visit) {
    if (lock(shard_of(slot))) visit_slot(slot, visit, limit);
}

void KeyWalk::visit_slot(SlotId slot, const Visit& visit, size_t limit) {
    size_t visited = 0;
    const Visit visit_some = [&](std::string_view key, ValueType type) {
        if (visited++ < limit) visit(key, type);
    };
    if (walks_ahead(shard_of(slot))) {
        if (const StepsAhead::Step* const step = step_ahead(StepsAhead::Unit::slot, slot))
            visit_names(step->names, visit_some);
        return;
    }
    check_read(key_cursor().walk_slot(slot, [&](const WalkedKey& key) {
        // A name that must be read first may turn out to be one of them.
        if (visited + run_.walk.wanted.size() < limit) visit_key(key, visit_some);
    }));
}

/// Visits all names as they are now. Those on disk are read without locks, between two runs of the command.
void KeyWalk::list(const Visit& visit) {
    check_earlier_reads();
    if (run_.walk.listing == nullptr) {
        run_.walk.listing = std::make_shared<KeyListing>(run_.store, physical_);
        if (!run_.walk.listed_pattern.empty() && run_.walk.listed_pattern != "*")
            run_.walk.listing->names.filter = [pattern = std::string(run_.walk.listed_pattern),
                                               has_cells = run_.cells != nullptr](std::string_view name) {
                return glob_matches(pattern, has_cells ? split_cell_name(name).key : name);
            };
        for (unsigned shard = 0; shard < kShards; ++shard)
            if (lists(static_cast<ShardId>(shard)))
                run_.walk.listing->add_slots(shard * kSlotsPerShard, (shard + 1) * kSlotsPerShard);
        if (!run_.walk.listing->is_read()) return;
    }
    visit_names(run_.walk.listing->names, visit);
    run_.walk.listing = nullptr;
}

std::optional<std::string_view> KeyWalk::random_key() {
    return draw_among(run_.store.db_size(physical_));
}

std::optional<std::string_view> KeyWalk::draw_among(uint64_t total) {
    if (total == 0) return std::nullopt;
    // The n-th key over all shards, so that a full shard is met more often than one that's nearly empty.
    uint64_t n = run_.walk.random % total;
    unsigned shard = 0;
    while (shard < kShards) {
        const uint64_t here = keys_in(static_cast<ShardId>(shard));
        if (n < here) break;
        n -= here;
        ++shard;
    }
    for (unsigned step = 0; step < kShards; ++step) {
        const ShardId at = static_cast<ShardId>((shard + step) % kShards);
        if (keys_in(at) == 0) continue;
        if (!lock(at)) return std::nullopt;
        if (const auto drawn = draw_key(at); drawn || run_.walk.is_unfinished()) return drawn;
    }
    return std::nullopt;
}

std::optional<std::string_view> KeyWalk::draw_key(ShardId shard) {
    // A shard that has the keys of many shards, by a hash tag, also gets their draws.
    constexpr uint64_t kDrawsPerShard = 16;
    const uint64_t mean_keys = run_.store.db_size(physical_) / kShards + 1;
    const uint64_t draws = kDrawsPerShard * (run_.store.shard_size(physical_, shard) / mean_keys + 1);
    std::optional<std::string_view> drawn;
    const Visit keep = [&](std::string_view key, ValueType) { drawn = random_name_ = key; };
    for (uint64_t draw = 0; draw < draws && !drawn && !run_.walk.is_unfinished(); ++draw)
        check_read(key_cursor().walk_random(shard, run_.walk.random + draw * 0x9e3779b97f4a7c15ULL,
                                            [&](const WalkedKey& key) { visit_key(key, keep); }));
    return drawn;
}

}  // namespace torc
