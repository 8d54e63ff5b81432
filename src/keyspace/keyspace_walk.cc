// StoreKeyspace's calls on whole databases: counting and walking.
#include <memory>

#include "base/glob.h"
#include "engine/tier/table_address.h"
#include "keyspace/keyspace.h"

namespace torc {

uint64_t StoreKeyspace::size() const {
    Store& store = run_.store;
    if (store.has_exact_counts() || !run_.locks.holds(Store::kUndeclaredKeys))
        return store.db_size(physical_);
    // The dispatcher waits for exact counts before DBSIZE, but can't know that a script will call it.
    run_.locks.widen_to_all();
    uint64_t keys = 0;
    for (unsigned slot = 0; slot < kSlots; ++slot)
        store.walk_slot(physical_, static_cast<SlotId>(slot), [&](const Record* record, LogAddress address) {
            keys += record != nullptr || !table_address::is_unreadable(address) ? 1 : 0;
        });
    return keys;
}

std::optional<Result<void>> StoreKeyspace::move_to_tables() {
    if (run_.read_in_place) return fail(ErrorKind::refused, "not allowed inside a transaction");
    if (!run_.task_result) run_.task = [&store = run_.store] { return store.merge_all(true); };
    return run_.task_result;
}

const StepsAhead::Step* StoreKeyspace::step_ahead(StepsAhead::Unit unit, uint64_t cursor) {
    if (run_.steps == nullptr) run_.steps = std::make_shared<StepsAhead>();
    const StepsAhead::Place place{unit, physical_, cursor};
    const StepsAhead::Step* const step = run_.steps->find(place);
    if (step == nullptr && run_.task == nullptr)
        run_.task = [steps = run_.steps, &store = run_.store, place] {
            steps->read(store, place);
            return Result<void>();
        };
    return step;
}

void StoreKeyspace::visit_names(const NameList& names, const Visit& visit) const {
    names.visit(run_.now_ms, [&](std::string_view name, ValueType type) {
        if (const DatabaseKey key = shown(name); key.db == walked_db()) visit(key.key, type);
    });
}

std::optional<ColdName> StoreKeyspace::name_of(Record* record, LogAddress address) {
    ColdName name;
    if (record != nullptr) {
        name = {std::string(record->key()), record->type(), record->expire_at_ms(), true, {}};
    } else if (run_.read_in_place || address.is_in_table()) {  // the walk has just read its block
        const Result<StoredRecord> stored = run_.store.read(address);
        if (!stored) return std::nullopt;
        name = {std::string(stored->key), stored->type, stored->expire_at_ms, true, {}};
    } else {
        const auto known = run_.cold_names->find(address.units);
        const ColdName* const found =
            known == run_.cold_names->end() ? run_.names_ahead.find(address.units) : &known->second;
        if (found == nullptr) {
            run_.wanted.push_back(address);
            return std::nullopt;
        }
        name = *found;
        if (!name.readable) return std::nullopt;
    }
    if (name.expire_at_ms != kNoExpiry && name.expire_at_ms <= run_.now_ms) return std::nullopt;
    return name;
}

uint64_t StoreKeyspace::scan(uint64_t cursor, const Visit& visit) {
    if (lists_at_once()) {
        list(visit);
        return 0;
    }
    const ShardId shard = Store::scan_shard(cursor);
    if (walks_ahead(shard)) {
        const StepsAhead::Step* const step = step_ahead(StepsAhead::Unit::bucket, cursor);
        if (step != nullptr) visit_names(step->names, visit);
        return step != nullptr ? step->next : 0;
    }
    if (!run_.locks.holds_all() && !run_.locks.try_take_one(shard)) {
        run_.lock_missed = true;
        return 0;
    }
    return run_.store.scan_bucket(physical_, cursor, [&](Record* record, LogAddress address) {
        if (record != nullptr) {
            if (!record->has_expiry() || record->expire_at_ms() > run_.now_ms)
                visit(record->key(), record->type());
        } else if (const auto name = name_of(record, address)) {
            visit(name->key, name->type);
        }
    });
}

void StoreKeyspace::scan_slot(SlotId slot, size_t most, const Visit& visit) {
    if (!run_.locks.holds_all() && !run_.locks.try_take_one(shard_of(slot))) {
        run_.lock_missed = true;
        return;
    }
    visit_slot(slot, visit, most);
}

void StoreKeyspace::visit_slot(SlotId slot, const Visit& visit, size_t most) {
    size_t visited = 0;
    if (walks_ahead(shard_of(slot))) {
        if (const StepsAhead::Step* const step = step_ahead(StepsAhead::Unit::slot, slot))
            visit_names(step->names, [&](std::string_view key, ValueType type) {
                if (visited++ < most) visit(key, type);
            });
        return;
    }
    run_.store.walk_slot(physical_, slot, [&](Record* record, LogAddress address) {
        // A name that must be read first may turn out to be one of them.
        if (visited + run_.wanted.size() >= most) return;
        if (const auto name = name_of(record, address)) {
            visit(name->key, name->type);
            ++visited;
        }
    });
}

void StoreKeyspace::list(const Visit& visit) {
    if (run_.listing == nullptr) {
        run_.listing = std::make_shared<KeyListing>(run_.store);
        if (!run_.listed_pattern.empty())
            run_.listing->names.filter = [pattern = std::string(run_.listed_pattern),
                                          has_cells = run_.cells != nullptr](std::string_view name) {
                return glob_matches(pattern, has_cells ? split_cell_name(name).key : name);
            };
        for (unsigned shard = 0; shard < kShards; ++shard)
            if (lists(static_cast<ShardId>(shard)))
                run_.listing->add_slots(physical_, shard * kSlotsPerShard, (shard + 1) * kSlotsPerShard);
        if (!run_.listing->is_read()) return;
    }
    visit_names(run_.listing->names, visit);
    run_.listing = nullptr;
}

std::optional<std::string_view> StoreKeyspace::random_key() {
    const uint64_t total = run_.store.db_size(physical_);
    if (total == 0) return std::nullopt;
    // The n-th key over all shards, so that a full shard is met more often than one that's nearly empty.
    uint64_t n = run_.random % total;
    unsigned shard = 0;
    while (shard < kShards) {
        const uint64_t here = run_.store.shard_size(physical_, static_cast<ShardId>(shard));
        if (n < here) break;
        n -= here;
        ++shard;
    }
    // Expired keys that are still in the index are passed by, a bounded number of times per shard.
    for (unsigned step = 0; step < kShards; ++step) {
        const ShardId at = static_cast<ShardId>((shard + step) % kShards);
        if (run_.store.shard_size(physical_, at) == 0) continue;
        if (!run_.locks.holds_all() && !run_.locks.try_take_one(at)) {
            run_.lock_missed = true;
            return std::nullopt;
        }
        for (uint64_t draw = 0; draw < 16; ++draw) {
            const Lookup entry =
                run_.store.random_entry(physical_, at, run_.random + draw * 0x9e3779b97f4a7c15ULL);
            if (entry.state == Lookup::State::absent) break;
            const auto name = name_of(entry.record, entry.address);
            if (name) return random_name_ = name->key;
            if (unfinished()) return std::nullopt;
        }
    }
    return std::nullopt;
}

}  // namespace torc
