#include "keyspace/cells/cell_walk.h"

#include <utility>

#include "cluster/wire/slots.h"
#include "keyspace/cells/cell_store.h"
#include "keyspace/cluster_state/shard_plan.h"
#include "keyspace/keyspace.h"

namespace torc {

uint64_t CellWalk::keys_in(ShardId shard) const {
    const int64_t keys = run_.cells->cluster().cells[shard].by_db.keys(db_);
    return keys > 0 && covers(shard) ? static_cast<uint64_t>(keys) : 0;
}

uint64_t CellWalk::size() const {
    uint64_t sum = 0;
    for (ShardId shard = 0; shard < kShards; ++shard) sum += keys_in(shard);
    return sum;
}

uint64_t CellWalk::expires() const {
    int64_t sum = 0;
    for (unsigned shard = 0; shard < kShards; ++shard)
        if (covers(static_cast<ShardId>(shard)))
            sum += run_.cells->cluster().cells[shard].by_db.with_expiry(db_);
    return static_cast<uint64_t>(sum);
}

bool CellWalk::covers(ShardId shard) const {
    if (run_.walked_shards != nullptr) return run_.walked_shards->test(shard);
    const ClusterCore& cluster = run_.cells->cluster();
    // A command must not see a part of the keys because its term ends while it runs.
    if (run_.is_linearizable && run_.topology->ring->state().has_one_group) return true;
    // A transaction or script runs on one node, which answers for all keys.
    if (run_.pages.cold.read_in_place && run_.topology->ring->decides_as_one())
        return run_.topology->ring->owned(cluster.self).test(shard);
    return shown_owner(*run_.topology, cluster, shard) == cluster.self;
}

/// Other replicas still have the keys that are damaged here, so an answer without them would be wrong.
void CellWalk::check_damage(const NamedKey& key) const {
    const bool has_name = key.state == WalkedKey::State::damaged;
    const ShardId shard = shard_of(has_name ? key_slot(key.name) : key.slot);
    if (run_.topology->ring->owners(shard).size() > 1)
        refuse({kWalkMetDamage, has_name ? std::optional<std::string>(key.name) : std::nullopt});
}

void CellWalk::check_lost(std::span<const LogAddress> records) const {
    if (run_.topology->ring->owners(0).size() < 2) return;  // all shards have equally many owners
    bool is_missed = false;
    for (const LogAddress record : records)
        is_missed |= run_.cells->cluster().lost_records.report(record.units);
    if (is_missed) refuse({kWalkMetDamage});
}

/// Skips covered shards without keys, and with `passes_others` those of other nodes. Returns kSlots at the
/// end.
unsigned CellWalk::next_to_walk(unsigned slot, bool passes_others) const {
    while (slot < kSlots) {
        const ShardId shard = shard_of(static_cast<SlotId>(slot));
        if (covers(shard) ? keys_in(shard) != 0 : !passes_others) return slot;
        slot = (shard + 1u) * kSlotsPerShard;
    }
    return kSlots;
}

uint64_t CellWalk::scan_step(uint64_t cursor, const Visit& visit) {
    if (cursor >= kSlots) return 0;
    // KEYS visits what this node answers for; SCAN goes on until another node has to.
    const bool passes_others = run_.locks.holds_all() || run_.walk.own_shards_only;
    const unsigned slot = next_to_walk(static_cast<unsigned>(cursor), passes_others);
    // The router has chosen this node for the first slot, even if another node covers it by now.
    const bool sent_here = !std::exchange(is_scanning_, true) && slot == cursor;
    if (slot == kSlots) return 0;
    const ShardId shard = shard_of(static_cast<SlotId>(slot));
    if (!passes_others && !sent_here && !covers(shard)) return slot;
    if (!lock(shard)) return 0;
    visit_slot(static_cast<SlotId>(slot), visit);
    if (run_.walk.task != nullptr) return 0;
    const unsigned next = next_to_walk(slot + 1, passes_others);
    return next == kSlots ? 0 : next;
}

std::optional<std::string_view> CellWalk::draw_key(ShardId shard) {
    if (const auto drawn = KeyWalk::draw_key(shard); drawn || run_.walk.is_unfinished()) return drawn;
    // The draws have met only tombstones, or keys of other databases.
    uint64_t met = 0;
    for (unsigned step = 0; step < kSlotsPerShard && met == 0 && !run_.walk.is_unfinished(); ++step) {
        const auto slot = static_cast<SlotId>(shard * kSlotsPerShard +
                                              (run_.walk.random / kShards + step) % kSlotsPerShard);
        visit_slot(slot, [&](std::string_view key, ValueType) {
            if (run_.walk.random / kSlots % ++met == 0) random_name_ = key;
        });
    }
    return met == 0 ? std::nullopt : std::optional<std::string_view>(random_name_);
}

}  // namespace torc
