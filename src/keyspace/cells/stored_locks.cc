#include "keyspace/cells/stored_locks.h"

#include "cluster/ring/cell_levels.h"
#include "cluster/wire/slots.h"
#include "keyspace/cells/cell_store.h"
#include "keyspace/cluster_state/transaction_state.h"
#include "keyspace/keyspace.h"
#include "keyspace/load_in_place.h"
#include "keyspace/stored_pages.h"
#include "repl/paged/paged_cell.h"

namespace torc {

std::string StoredLocks::name() const {
    return lock_table_name(shard_, is_linearizable_, cells_.cluster().datacenter);
}

bool StoredLocks::read(const std::function<void(const LockTable&)>& visit) const {
    if (cells_.cluster().transactions->shards.tables(shard_) == 0) return true;
    Store& store = cells_.store();
    const std::string table_name = name();
    const KeyRef key = make_key_ref(table_name, store.hash_seed());
    if (!load_in_place(store, 0, key)) return false;
    const Record* const record = store.lookup(0, key).record;
    if (record == nullptr) return true;
    const CellView cell = CellView::of_valid(record->value());
    if (!cell.exists() || cell.type() != ValueType::hash) return true;

    StoredPages stored(store, key.slot,
                       page_owner(ValueType::cell, cell.bytes()).value_or(PageOwner{}).collection);
    CellPages pages(stored);
    try {
        HashValue fields(cell.plain_value().value_or(""), 0, &pages.elements);
        visit(LockTable(fields));
    } catch (const StoredPages::Missing&) {
        return false;
    }
    return true;
}

LockTable::IsLapsed StoredLocks::lapse_rule() const {
    return [this](const AttemptId& attempt) {
        return cells_.cluster().transactions->lapsed.contains(shard_, attempt);
    };
}

bool StoredLocks::is_locked(std::span<const uint64_t> keys) const {
    bool is_locked = false;
    return !read([&](const LockTable& table) { is_locked = table.is_locked(keys, lapse_rule()); }) ||
           is_locked;
}

bool StoredLocks::has_parts() const {
    bool has_parts = false;
    return !read([&](const LockTable& table) { has_parts = table.has_parts(); }) || has_parts;
}

LockVerdict StoredLocks::judge(const ShardStep& step) const {
    LockVerdict verdict = LockVerdict::free;
    return read([&](const LockTable& table) { verdict = table.judge(step, lapse_rule()); })
               ? verdict
               : LockVerdict::wait;
}

bool is_locked_cell(const RunningCommand& run, std::string_view name, bool or_its_shard) {
    if (!run.cells->cluster().has_lock_tables()) return false;
    const uint64_t key = lock_hash(name);
    const StoredLocks locks(*run.cells, shard_of(key_slot(name)),
                            is_linearizable_cell(*run.topology->ring, name));
    return locks.is_locked({&key, or_its_shard ? size_t{0} : size_t{1}});
}

}  // namespace torc
