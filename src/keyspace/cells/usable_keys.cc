#include "keyspace/cells/usable_keys.h"

#include <algorithm>

#include "cluster/ring/cell_levels.h"
#include "cluster/wire/slots.h"
#include "keyspace/cells/cell_store.h"
#include "keyspace/key_refused.h"

namespace torc {
namespace {

/// True for a command that was sent to the leader before the ring's level switch began. The switch waits for
/// its reply. A later command would have waited at its origin, as one of its keys is switching or all are.
bool predates_switch(const RingTable& ring, const RunningCommand& run) {
    if (!run.is_linearizable) return false;
    const RingState& state = ring.state();
    const LinearizableKeys& next = state.level_switch->keys;
    const bool regroups = next == state.linearizable && !next.empty() &&
                          ring.level_of(next.prefixes.front()) == KeyLevel::switching;
    return next.empty() || regroups || std::ranges::any_of(run.known, [&](const KeyRef& key) {
               return is_switching_cell(ring, key.bytes);
           });
}

}  // namespace

bool has_own_level(const RunningCommand& run, std::string_view key) {
    const RingTable& ring = *run.topology->ring;
    if (!ring.has_levels()) return true;
    return !is_switching_cell(ring, key) && is_linearizable_cell(ring, key) == run.is_linearizable;
}

bool all_have_own_level(const RunningCommand& run) {
    const RingTable& ring = *run.topology->ring;
    if (!ring.has_levels()) return true;
    return run.is_linearizable && has_only_linearizable_cells(ring) && !ring.state().level_switch;
}

std::string_view refusal_of_undeclared(const RunningCommand& run, std::string_view key, bool writes) {
    const RingTable& ring = *run.topology->ring;
    if (!ring.has_levels()) return {};
    if (is_switching_cell(ring, key) && !(is_linearizable_cell(ring, key) && predates_switch(ring, run)))
        return kKeyIsSwitching;
    if (!is_linearizable_cell(ring, key)) return run.is_linearizable ? kKeyOfOtherLevel : std::string_view();
    if (!run.is_linearizable) {
        // A client that accepts stale values reads linearizable keys on a follower.
        const bool reads_stale =
            !writes && (has_only_linearizable_cells(ring) ||
                        (!run.known.empty() && is_linearizable_cell(ring, run.known.front().bytes)));
        if (!reads_stale) return kKeyOfOtherLevel;
    }
    const bool is_in_group = ring.state().has_one_group ||
                             (!run.known.empty() && run.known.front().shard() == shard_of(key_slot(key)));
    return is_in_group ? std::string_view() : kKeyOfOtherGroup;
}

std::string_view refusal_of_own_copy(const RunningCommand& run, std::string_view key) {
    if (run.is_linearizable) return {};
    const RingTable& ring = *run.topology->ring;
    const ClusterCore& cluster = run.cells->cluster();
    const SlotId slot = key_slot(key);
    const ShardId shard = shard_of(slot);
    if (!ring.traits().has_one_coordinator &&
        std::ranges::find(run.known, slot, &KeyRef::slot) == run.known.end()) {
        if (ring.owners(shard).size() < ring.state().members.size()) return kPatternOfOtherSlot;
        if (!cluster.settled(shard)) return kKeyIsCatchingUp;
    }
    // The router has fetched the declared keys from their replicas.
    const Copies copies = cluster.placement.copies(key);
    const bool is_kept = ring.rank(cluster.self, shard) < copies &&
                         (copies == kAllOwners || !run.topology->lacking_handoff(copies)[shard]);
    const bool has_copy = is_kept || std::ranges::find(run.known, key, &KeyRef::bytes) != run.known.end();
    return has_copy ? std::string_view() : kKeyWithoutCopy;
}

}  // namespace torc
