#include "keyspace/watch.h"

#include <algorithm>

#include "base/check.h"
#include "cluster/wire/cell_name.h"

namespace torc {

std::string WatchTable::name_of(DbId db, std::string_view key) {
    std::string name(1, static_cast<char>(db));
    name.append(key);
    return name;
}

void WatchTable::add(ShardId shard, DbId db, std::string_view key, bool expired,
                     const std::shared_ptr<WatchState>& state) {
    Shard& s = shards_[shard];
    auto& states = s.keys[name_of(db, key)];
    if (std::ranges::any_of(states, [&](const Watcher& watcher) { return watcher.state == state; })) return;
    states.push_back({state, expired});
    ++s.count;
    ++total_;
}

void WatchTable::leave(Shard& shard, size_t watchers) {
    shard.count -= watchers;
    total_ -= watchers;
    // Invariant 20: a write skips a shard whose counts say that no key is watched.
    TORC_CHECK(shard.keys.size() <= shard.count && shard.count <= total_);
}

void WatchTable::touch(ShardId shard, DbId db, std::string_view key) {
    Shard& s = shards_[shard];
    const auto found = s.keys.find(name_of(db, key));
    if (found == s.keys.end()) return;
    for (const Watcher& watcher : found->second) watcher.state->dirty.store(true, std::memory_order_release);
    leave(s, s.keys.extract(found).mapped().size());
}

void WatchTable::touch_cell(ShardId shard, std::string_view name) {
    const DatabaseKey watched = split_cell_name(name);
    if (any(shard)) touch(shard, watched.db, watched.key);
}

void WatchTable::touch_expired(ShardId shard, DbId db, std::string_view key) {
    Shard& s = shards_[shard];
    const auto found = s.keys.find(name_of(db, key));
    if (found == s.keys.end()) return;
    const size_t left = std::erase_if(found->second, [](Watcher& watcher) {
        if (!watcher.expired) {
            watcher.state->dirty.store(true, std::memory_order_release);
            return true;
        }
        watcher.expired = false;  // absent before and after; the next change counts
        return false;
    });
    if (found->second.empty()) s.keys.erase(found);
    leave(s, left);
}

void WatchTable::sweep(ShardId shard) {
    Shard& s = shards_[shard];
    if (s.count == 0) return;
    for (auto it = s.keys.begin(); it != s.keys.end();) {
        const size_t left =
            std::erase_if(it->second, [](const Watcher& watcher) { return watcher.state->dead.load(); });
        it = it->second.empty() ? s.keys.erase(it) : std::next(it);
        leave(s, left);
    }
}

}  // namespace torc
