// CellKeyspace on a ring with linearizable keys: a command stays with the keys of its own level, and the
// leader trims contexts by itself (docs/internals/linearizable.md).
#include <algorithm>

#include "cluster/ring/cell_levels.h"
#include "cluster/wire/slots.h"
#include "keyspace/cells/cell_keyspace.h"
#include "keyspace/cells/cell_store.h"
#include "keyspace/key_refused.h"
#include "repl/cell/cell_trim.h"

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

bool CellKeyspace::has_own_level(std::string_view key) const {
    const RingTable& ring = *run_.topology->ring;
    if (!ring.has_levels()) return true;
    return !is_switching_cell(ring, key) && is_linearizable_cell(ring, key) == run_.is_linearizable;
}

bool CellKeyspace::all_have_own_level() const {
    const RingTable& ring = *run_.topology->ring;
    if (!ring.has_levels()) return true;
    return run_.is_linearizable && has_only_linearizable_cells(ring) && !ring.state().level_switch;
}

std::string_view CellKeyspace::refusal_of_undeclared(std::string_view key, bool writes) const {
    const RingTable& ring = *run_.topology->ring;
    if (!ring.has_levels()) return {};
    if (is_switching_cell(ring, key) && !(is_linearizable_cell(ring, key) && predates_switch(ring, run_)))
        return kKeyIsSwitching;
    if (!is_linearizable_cell(ring, key)) return run_.is_linearizable ? kKeyOfOtherLevel : std::string_view();
    if (!run_.is_linearizable) {
        // A client that accepts stale values reads linearizable keys on a follower.
        const bool reads_stale =
            !writes && (has_only_linearizable_cells(ring) ||
                        (!run_.known.empty() && is_linearizable_cell(ring, run_.known.front().bytes)));
        if (!reads_stale) return kKeyOfOtherLevel;
    }
    const bool is_in_group = ring.state().has_one_group ||
                             (!run_.known.empty() && run_.known.front().shard() == shard_of(key_slot(key)));
    return is_in_group ? std::string_view() : kKeyOfOtherGroup;
}

std::string_view CellKeyspace::refusal_of_own_copy(std::string_view key) const {
    if (run_.is_linearizable) return {};
    const RingTable& ring = *run_.topology->ring;
    const ClusterCore& cluster = run_.cells->cluster();
    const SlotId slot = key_slot(key);
    const ShardId shard = shard_of(slot);
    if (!ring.decides_as_one() && std::ranges::find(run_.known, slot, &KeyRef::slot) == run_.known.end()) {
        if (ring.owners(shard).size() < ring.state().members.size()) return kPatternOfOtherSlot;
        if (!cluster.settled(shard)) return kKeyIsCatchingUp;
    }
    // The router has fetched the declared keys from their replicas.
    const bool has_copy = ring.rank(cluster.self, shard) < cluster.placement.copies(key) ||
                          std::ranges::find(run_.known, key, &KeyRef::bytes) != run_.known.end();
    return has_copy ? std::string_view() : kKeyWithoutCopy;
}

void CellKeyspace::take(std::string_view key) {
    if (const std::string_view refusal = refusal_of_undeclared(key, false); !refusal.empty())
        throw KeyRefused{refusal};
    if (const std::string_view refusal = refusal_of_own_copy(key); !refusal.empty())
        throw KeyRefused{refusal};
    StoreKeyspace::take(key);
}

/// A trim sends the whole cell. So a heavy one is trimmed only at a leader's first write, and only once in as
/// many terms as it has multiples of kMostTrimmed.
bool CellKeyspace::is_due_for_trim(std::string_view heavy_cell) {
    if (listed_entries(heavy_cell) % (cell_weight(heavy_cell) / kMostTrimmed) != 0) return false;
    const CellView view = CellView::of_valid(heavy_cell);
    return std::ranges::count(view.context().entries, view.newest(), &Dot::birth) != 0;
}

/// No other copy is ever merged into this one, so every entry of the context that names nothing can go.
bool CellKeyspace::trim_linearizable(const KeyRef& key) {
    const auto any = [](const Dot&) { return true; };
    const std::string_view head = bytes_of(key);
    if (head.empty() || hidden(CellView::of_valid(head))) return false;
    const size_t before = listed_entries(head);
    if (!trim_cell(out_, whole_of(key), any)) return false;
    ClusterCounters::add(run_.cells->cluster().counters.entries_retired, before - listed_entries(out_));
    replace(key, out_);
    return true;
}

}  // namespace torc
