#include "keyspace/cells/flush_change.h"

#include <array>
#include <vector>

#include "bus/bus_message.h"
#include "cluster/wire/slots.h"
#include "engine/key_cursor.h"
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
        if (is_lock_table(name)) return false;
        return cell.size() == 1 || split_cell_name(name).db == static_cast<DbId>(cell[1]);
    };
    const KeyCursor cursor(store);
    std::vector<std::string> resident;
    const auto walked = cursor.walk_shard(shard, [&](const WalkedKey& key) {
        if (!key.has_name() || !is_flushed(key.key)) return;
        if (key.record != nullptr) {
            resident.emplace_back(key.key);
            return;
        }
        const KeyRef cold = make_key_ref(key.key, store.hash_seed());
        if (!key.is_sound())
            (void)cells.lose(batch, cold, key.address, *key.stored);
        else if (Record* const record = cursor.load(key))
            cells.erase(batch, cold, record);
    });
    for (const std::string& name : resident) {
        const KeyRef key = make_key_ref(name, store.hash_seed());
        cells.erase(batch, key, store.lookup(0, key).record);
    }
    return walked.has_value();
}

}  // namespace torc
