#include "keyspace/cells/misplaced_cells.h"

#include <fmt/format.h>

#include "engine/key_cursor.h"
#include "keyspace/cells/locked_cell.h"
#include "keyspace/cells/stored_locks.h"
#include "keyspace/stored_pages.h"
#include "repl/paged/paged_cell.h"

namespace torc {
namespace {

/// Empty if the key is absent. Throws what unless_damaged() catches.
std::string whole_bytes_of(Store& store, const LockedCell& cell) {
    const auto owner = page_owner(ValueType::cell, cell.bytes());
    if (!owner) return std::string(cell.bytes());
    StoredPages pages(store, cell.key().slot, owner->collection);
    std::optional<std::string> whole = whole_cell(cell.bytes(), pages);
    if (!whole) throw PageIsDamaged{};
    return std::move(*whole);
}

void forget_cell(CellStore& cells, const std::string& name, int64_t now_ms) {
    LockedCell cell(cells, name, now_ms);
    if (!cell.bytes().empty())
        cells.forget(cell.batch(), cell.key(), cells.store().lookup(0, cell.key()).record);
}

/// The names of a lock table and of the parts that it lists.
std::vector<std::string> cells_of_table(CellStore& cells, ShardId shard, bool is_linearizable) {
    const std::lock_guard guard(cells.store().shard_lock(shard));
    const StoredLocks stored(cells, shard, is_linearizable);
    std::vector<std::string> names;
    (void)stored.read([&](const LockTable& table) {
        std::vector<AttemptId> attempts = table.leftovers();
        for (const AttemptLock& lock : table.locks()) attempts.push_back(lock.attempt);
        for (const AttemptId& attempt : attempts)
            for (const StagedPart& part : table.parts_of(attempt))
                names.push_back(part_cell_name(stored.name(), attempt, part));
    });
    names.push_back(stored.name());
    return names;
}

void merge_into_own_slot(CellStore& cells, const std::string& name, int64_t now_ms) {
    Store& store = cells.store();
    const std::string moved = whole_bytes_of(store, LockedCell(cells, name, now_ms));
    if (moved.empty()) return;
    {
        const auto [db, key] = split_cell_name(name);
        const CellName own_name(db, key);
        LockedCell target(cells, own_name.view(), now_ms);
        if (std::string merged;
            merge_cells(merged, whole_bytes_of(store, target), moved, SIZE_MAX) != Merged::unchanged)
            cells.write(target.batch(), target.key(), store.lookup(0, target.key()).record, merged,
                        CellView::of_valid(merged));
    }
    forget_cell(cells, name, now_ms);
}

}  // namespace

Result<std::vector<MisplacedCell>> find_misplaced_cells(Store& store, ShardId shard,
                                                        const ColocationRules& rules) {
    std::vector<MisplacedCell> found;
    const auto visit = [&](const WalkedKey& key) {
        if (!key.has_name() || key.type != ValueType::cell || !rules.is_misplaced(key.key)) return;
        const auto cell = key.is_sound() ? CellView::parse(key.value) : std::nullopt;
        found.push_back({std::string(key.key), cell && !cell->exists(),
                         cell ? cell_weight(key.value) : key.value_length});
    };
    for (unsigned slot = shard * kSlotsPerShard; slot < (shard + 1U) * kSlotsPerShard; ++slot) {
        KeyCursor cursor(store);
        {
            const std::lock_guard guard(store.shard_lock(shard));
            cursor.note_slots(slot, slot + 1, visit);
        }
        if (const auto read = cursor.read_noted(visit); !read) return fail(read.error());
    }
    return found;
}

Result<void> drop_lock_tables(CellStore& cells, int64_t now_ms) {
    return unless_damaged([&]() -> Result<void> {
        for (ShardId shard = 0; shard < kShards; ++shard)
            for (const bool is_linearizable : {false, true})
                for (const std::string& name : cells_of_table(cells, shard, is_linearizable))
                    forget_cell(cells, name, now_ms);
        return {};
    });
}

Result<void> undo_colocation(CellStore& cells, int64_t now_ms) {
    Store& store = cells.store();
    for (ShardId shard = 0; shard < kShards; ++shard) {
        const auto found = find_misplaced_cells(store, shard, {});
        if (!found) return fail(found.error());
        for (const MisplacedCell& cell : *found) {
            const auto merged = unless_damaged([&]() -> Result<void> {
                merge_into_own_slot(cells, cell.name, now_ms);
                return {};
            });
            if (!merged)
                return fail(
                    ErrorKind::corrupt,
                    fmt::format(
                        "The co-located key {:?} is damaged: run `torc check --repair` on this directory",
                        split_cell_name(cell.name).key));
            if (store.log_enabled() && !store.log().has_room()) store.log().flush();
        }
    }
    return {};
}

}  // namespace torc
