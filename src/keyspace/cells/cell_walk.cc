#include "keyspace/cells/cell_walk.h"

#include <algorithm>

#include "cluster/wire/slots.h"
#include "engine/index/hash_index.h"
#include "keyspace/cells/cell_store.h"
#include "keyspace/cluster_state/shard_plan.h"
#include "keyspace/keyspace.h"

namespace torc {
namespace {

/// Returns nothing if this node must not use positions, because another node could misread them.
std::optional<uint64_t> own_scan_tag(const ClusterCore& cluster, const RingState& ring) {
    const auto self = std::ranges::find(ring.members, cluster.self, &RingMember::id);
    if (self == ring.members.end() || !cluster.scans_within_slots.load(std::memory_order_relaxed))
        return std::nullopt;
    const auto index = static_cast<uint64_t>(self - ring.members.begin());
    return (ring.epoch * kMaxRingMembers + index) % ScanCursor::kReplicaTags;
}

/// The node that has assigned the shard asks its new replicas after this error.
constexpr std::string_view kWalkedShardMoved = "NOREPLICAS some keys have just moved to other nodes";

/// A former replica drops its keys at any moment. It lacks them even if the next move gives the shard back.
bool has_moved_away(const RunningCommand& run, ShardId shard) {
    return !run.is_linearizable && !run.topology->ring->owned(run.cells->cluster().self).test(shard);
}

}  // namespace

uint64_t CellWalk::keys_in(ShardId shard) const {
    const int64_t keys = run_.cells->cluster().cells[shard].by_db.keys(db_);
    if (keys <= 0 && run_.walked_shards == nullptr)
        return 0;  // an assigned shard may be empty as it has moved
    return covers(shard) && keys > 0 ? static_cast<uint64_t>(keys) : 0;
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
    if (run_.walked_shards != nullptr) {
        if (run_.walked_shards->test(shard) && has_moved_away(run_, shard)) refuse({kWalkedShardMoved});
        return run_.walked_shards->test(shard);
    }
    const ClusterCore& cluster = run_.cells->cluster();
    // A command must not see a part of the keys because its term ends while it runs.
    if (run_.is_linearizable && run_.topology->ring->state().has_one_group) return true;
    // A transaction or script runs on one node, which answers for all keys.
    if (run_.pages.cold.read_in_place && run_.topology->ring->traits().has_one_coordinator)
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
    if (cursor >= ScanCursor::kLimit) return 0;
    // KEYS visits what this node answers for; SCAN goes on until another node has to.
    const bool passes_others =
        run_.locks.holds_all() || run_.walk.own_shards_only || run_.walked_shards != nullptr;
    const auto skip_ahead = [&](ScanCursor from) -> std::optional<ScanCursor> {
        const unsigned slot = next_to_walk(from.slot, passes_others);
        if (slot == kSlots) return std::nullopt;
        return slot == from.slot ? from : ScanCursor{.slot = static_cast<SlotId>(slot)};
    };
    const ScanCursor given = ScanCursor::decode(cursor);
    if (!first_shard_) first_shard_ = shard_of(given.slot);
    std::optional<ScanCursor> at = skip_ahead(given);
    // The client gets its cursor back, and its next call goes to a present replica. It would take cursor 0
    // for the end of the scan, so that case is an error.
    if (at && has_moved_away(run_, shard_of(at->slot))) {
        if (at->encode() == 0) refuse({kWalkedShardMoved});
        return at->encode();
    }
    // The router has chosen this node for the first shard, even if another node covers it by now.
    if (at && (shard_of(at->slot) == first_shard_ || covers(shard_of(at->slot)))) {
        at = step_from(*at, visit);
        if (at) at = skip_ahead(*at);
    }
    return at ? at->encode() : 0;
}

/// Visits some keys of the cursor's shard. Returns nothing after the last slot, and if the walk can't go on.
std::optional<ScanCursor> CellWalk::step_from(ScanCursor at, const Visit& visit) {
    const auto start_of = [this](unsigned slot) -> std::optional<ScanCursor> {
        if (slot == kSlots || run_.walk.task != nullptr) return std::nullopt;
        return ScanCursor{.slot = static_cast<SlotId>(slot)};
    };
    const ShardId shard = shard_of(at.slot);
    if (!lock(shard)) return std::nullopt;
    const auto replica = own_scan_tag(run_.cells->cluster(), run_.topology->ring->state());
    const bool restarts = at.position != 0 && at.replica != replica;
    // Replicas that are asked in turn would restart a slot for ever. Smaller steps may also repeat a key,
    // which KEYS must not.
    if ((restarts && at.is_restarted) || !run_.walk.listed_pattern.empty() || !replica) {
        visit_slot(at.slot, visit);
        return start_of(at.slot + 1U);
    }
    // The index halves its ranges, so its steps soon end on a position that the cursor has enough bits for.
    constexpr uint64_t kGrain = HashIndex::kEndPosition / ScanCursor::kPositions;
    uint64_t bucket = at.slot * HashIndex::kEndPosition + (restarts ? 0 : at.position * kGrain);
    do {
        bucket = KeyWalk::scan_step(bucket, visit);
    } while (bucket % kGrain != 0);
    // The store skips the shards in which it has no keys, but other nodes may have some.
    if (bucket == 0 || Store::scan_shard(bucket) != shard) return start_of((shard + 1U) * kSlotsPerShard);
    const auto slot = static_cast<SlotId>(bucket / HashIndex::kEndPosition);
    return ScanCursor{slot, bucket % HashIndex::kEndPosition / kGrain, *replica, restarts || at.is_restarted};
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
