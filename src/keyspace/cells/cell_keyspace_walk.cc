// CellKeyspace's calls on whole databases: counting, walking and flushing.
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "bus/bus_message.h"
#include "cluster/ring/cell_levels.h"
#include "cluster/wire/slots.h"
#include "keyspace/cells/cell_keyspace.h"
#include "keyspace/cells/cell_store.h"
#include "keyspace/cells/flush_change.h"
#include "keyspace/cluster_state/shard_plan.h"
#include "keyspace/key_refused.h"

namespace torc {

unsigned CellKeyspace::databases() const {
    const ClusterCore& cluster = run_.cells->cluster();
    return cluster.databases_enabled.load(std::memory_order_relaxed) ? cluster.databases : 1;
}

ClusterDatabase& CellKeyspace::other_database(DbId db) {
    return others_.try_emplace(db, *this, db).first->second;
}

uint64_t CellKeyspace::keys_in(ShardId shard) const {
    return static_cast<uint64_t>(
        std::max<int64_t>(run_.cells->cluster().cells[shard].by_db.keys(walked_), 0));
}

uint64_t CellKeyspace::size() const {
    uint64_t sum = 0;
    for (ShardId shard = 0; shard < kShards; ++shard)
        if (const uint64_t keys = keys_in(shard); keys != 0 && mine(shard)) sum += keys;
    return sum;
}

uint64_t CellKeyspace::expires() const {
    int64_t sum = 0;
    for (unsigned shard = 0; shard < kShards; ++shard)
        if (mine(static_cast<ShardId>(shard)))
            sum += run_.cells->cluster().cells[shard].by_db.with_expiry(walked_);
    return static_cast<uint64_t>(sum);
}

bool CellKeyspace::mine(ShardId shard) const {
    if (run_.walked_shards != nullptr) return run_.walked_shards->test(shard);
    const ClusterCore& cluster = run_.cells->cluster();
    // A command must not see a part of the keys because its term ends while it runs.
    if (run_.is_linearizable && run_.topology->ring->state().has_one_group) return true;
    // A transaction or script runs on one node, which answers for all keys.
    if (run_.pages.cold.read_in_place && run_.topology->ring->decides_as_one())
        return run_.topology->ring->owned(cluster.self).test(shard);
    return shown_owner(*run_.topology, cluster, shard) == cluster.self;
}

/// Other replicas still have the keys that are damaged here, so an answer without them would be wrong. A lost
/// record is passed over, because it stays in the index after anti-entropy has brought its key back.
void CellKeyspace::check_damage(const NamedKey& key) const {
    if (key.state == WalkedKey::State::lost_record) return;
    const bool has_name = key.state == WalkedKey::State::damaged;
    const ShardId shard = shard_of(has_name ? key_slot(key.name) : key.slot);
    if (run_.topology->ring->owners(shard).size() > 1)
        refuse_walk({kWalkMetDamage, has_name ? std::optional<std::string>(key.name) : std::nullopt});
}

unsigned CellKeyspace::next_to_walk(unsigned slot, bool passes_others) const {
    while (slot < kSlots) {
        const ShardId shard = shard_of(static_cast<SlotId>(slot));
        if (mine(shard) ? keys_in(shard) != 0 : !passes_others) return slot;
        slot = (shard + 1u) * kSlotsPerShard;
    }
    return kSlots;
}

uint64_t CellKeyspace::scan(uint64_t cursor, const Visit& visit) {
    if (lists_at_once()) {
        list(visit);
        return 0;
    }
    if (cursor >= kSlots) return 0;
    const bool all = run_.locks.holds_all();
    // KEYS visits what this node answers for; SCAN goes on until another node has to.
    const bool passes_others = all || run_.walk.own_shards_only;
    const unsigned slot = next_to_walk(static_cast<unsigned>(cursor), passes_others);
    // Where it begins it was sent to, even if others come first there.
    const bool sent_here = !std::exchange(scanning_, true) && slot == cursor;
    if (slot == kSlots) return 0;
    const ShardId shard = shard_of(static_cast<SlotId>(slot));
    if (!passes_others && !sent_here && !mine(shard)) return slot;
    if (!all && !run_.locks.try_take_one(shard)) {
        run_.walk.lock_missed = true;
        return 0;
    }
    visit_slot(static_cast<SlotId>(slot), visit);
    if (run_.walk.task != nullptr) return 0;
    const unsigned next = next_to_walk(slot + 1, passes_others);
    return next == kSlots ? 0 : next;
}

std::optional<std::string_view> CellKeyspace::random_key() {
    const uint64_t total = size();
    if (total == 0) return std::nullopt;
    uint64_t n = run_.walk.random % total;
    unsigned first = 0;
    for (; first < kShards; ++first) {
        if (!mine(static_cast<ShardId>(first))) continue;
        const auto here = keys_in(static_cast<ShardId>(first));
        if (n < here) break;
        n -= here;
    }
    for (unsigned step = 0; step < kShards; ++step) {
        const auto shard = static_cast<ShardId>((first + step) % kShards);
        if (!lists(shard)) continue;
        if (!run_.locks.holds_all() && !run_.locks.try_take_one(shard)) {
            run_.walk.lock_missed = true;
            return std::nullopt;
        }
        if (const auto drawn = draw_key(shard); drawn || unfinished()) return drawn;
        if (const auto found = search_random_key(shard); found || unfinished()) return found;
    }
    return std::nullopt;
}

std::optional<std::string_view> CellKeyspace::search_random_key(ShardId shard) {
    uint64_t met = 0;
    for (unsigned step = 0; step < kSlotsPerShard && met == 0 && !unfinished(); ++step) {
        const auto slot = static_cast<SlotId>(shard * kSlotsPerShard +
                                              (run_.walk.random / kShards + step) % kSlotsPerShard);
        visit_slot(slot, [&](std::string_view key, ValueType) {
            if (run_.walk.random / kSlots % ++met == 0) random_name_ = key;
        });
    }
    return met == 0 ? std::nullopt : std::optional<std::string_view>(random_name_);
}

void CellKeyspace::flush(bool) {
    if (!all_have_own_level()) throw KeyRefused{kKeyOfOtherLevel};
    for (unsigned shard = 0; shard < kShards; ++shard)
        if (lists(static_cast<ShardId>(shard))) flush_shard(static_cast<ShardId>(shard), walked_);
}

void CellKeyspace::flush_shard(ShardId shard, std::optional<DbId> db) {
    if (!run_.locks.holds_all() && !run_.locks.try_take_one(shard)) {
        run_.walk.lock_missed = true;
        return;
    }
    if (db && run_.cells->cluster().cells[shard].by_db.keys(*db) == 0) return;
    const size_t earlier_changes = run_.changes.size();
    for (const std::string& name : load_flushed(shard, db)) {
        run_.walk.count_flush_step();
        if (!expire(name)) (void)erase(name);
    }
    if (run_.is_linearizable && all_have_own_level() && run_.changes.size() != earlier_changes) {
        run_.changes.resize(earlier_changes);
        append_flush(run_.changes, shard, db);
    }
}

/// Brings the keys that a flush deletes into memory, and returns their names.
std::vector<std::string> CellKeyspace::load_flushed(ShardId shard, std::optional<DbId> db) {
    const auto is_flushed = [&](std::string_view name) {
        if (db && split_cell_name(name).db != *db) return false;
        if (is_switching_cell(*run_.topology->ring, name)) throw KeyRefused{kKeyIsSwitching};
        return has_own_level(name);
    };
    const KeyCursor cursor(run_.store);
    std::vector<std::string> names;
    check_read(cursor.walk_shard(shard, [&](const WalkedKey& key) {
        run_.walk.count_flush_step();
        if (key.has_name() && !is_flushed(key.key)) return;
        if (key.is_sound()) {
            if (cursor.load(key) != nullptr) names.emplace_back(key.key);
            return;
        }
        // An entry deletes a key by its name. A tombstone needs the context, which is in the damaged value.
        if (!key.has_name() || !run_.is_linearizable)
            check_damage({.name = key.key, .state = key.state, .slot = key.slot});
        if (!key.has_name()) return;
        const KeyRef damaged = make_key_ref(key.key, run_.store.hash_seed());
        if (run_.cells->lose(run_.batch, damaged, key.address, *key.stored) && run_.is_linearizable)
            append_change(run_.changes, key.key, {});
    }));
    return names;
}

void CellKeyspace::swap(unsigned, unsigned) {
    TORC_CHECK(!"the router refuses SWAPDB on a cluster");
}

}  // namespace torc
