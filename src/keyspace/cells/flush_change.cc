#include "keyspace/cells/flush_change.h"

#include <array>
#include <vector>

#include "bus/bus_message.h"
#include "cluster/wire/slots.h"
#include "keyspace/keyspace.h"

namespace torc {
namespace {

std::array<std::string, kShards> make_shard_names() {
    std::array<std::string, kShards> names;
    for (unsigned number = 0, missing = kShards; missing != 0; ++number) {
        std::string name = std::to_string(number);
        std::string& place = names[shard_of(key_slot(name))];
        if (!place.empty()) continue;
        place = std::move(name);
        --missing;
    }
    return names;
}

}  // namespace

bool only_deletes(std::string_view changes) {
    while (const auto change = next_change(changes))
        if (!change->cell.empty() && !is_flush(change->cell)) return false;
    return true;
}

void append_flush(std::string& changes, ShardId shard, std::optional<DbId> db) {
    static const std::array<std::string, kShards> names = make_shard_names();
    std::string cell(1, kFlushForm);
    if (db) cell += static_cast<char>(*db);
    append_change(changes, names[shard], cell);
}

bool apply_flush(CellStore& cells, WriteBatch& batch, ShardId shard, std::string_view cell) {
    Store& store = cells.store();
    const auto is_flushed = [cell](std::string_view name) {
        return cell.size() == 1 || split_cell_name(name).db == static_cast<DbId>(cell[1]);
    };
    const auto erase = [&](const KeyRef& key) { cells.erase(batch, key, store.lookup(0, key).record); };
    std::vector<LogAddress> cold;
    std::vector<std::string> resident;
    for (unsigned slot = shard * kSlotsPerShard; slot < (shard + 1u) * kSlotsPerShard; ++slot)
        store.walk_slot(0, static_cast<SlotId>(slot), [&](Record* record, LogAddress address) {
            if (record == nullptr)
                cold.push_back(address);
            else if (is_flushed(record->key()))
                resident.emplace_back(record->key());
        });
    for (const std::string& name : resident) erase(make_key_ref(name, store.hash_seed()));
    for (const LogAddress address : cold) {
        const Result<StoredRecord> stored = store.read(address);
        if (!stored && stored.error().kind != ErrorKind::corrupt) return false;
        if (!stored || !is_flushed(stored->key)) continue;
        const KeyRef key = make_key_ref(stored->key, store.hash_seed());
        if (stored->value_damaged) {
            (void)cells.lose(batch, key, address, *stored);
        } else if (store.install(0, key, address, *stored)) {
            store.unpin(0, key);
            erase(key);
        }
    }
    return true;
}

}  // namespace torc
