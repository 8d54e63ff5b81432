#include "control/ring/tombstone_limit.h"

#include <algorithm>
#include <utility>

#include "keyspace/cluster_state/reaping_rounds.h"

namespace torc {

std::optional<TombstoneLimit::Excess> TombstoneLimit::look() {
    const auto topology = cluster_.topology();
    const RingState& ring = topology->ring->state();
    const auto before = std::exchange(min_bytes_, {});
    const int64_t limit = limit_bytes_.load();
    std::optional<Excess> excess;
    for (const RingMember& member : ring.members) {
        const Peer* const peer = topology->peer(member.id);
        if (member.id == cluster_.self || (peer != nullptr && peer->usable())) continue;
        if (ring.move && (ring.move->subject == member.id || ring.move->replaced == member.id)) continue;
        const int64_t bytes = cluster_.tombstone_bytes();
        const auto known = before.find(member.id);
        const int64_t minimum = known == before.end() ? bytes : std::min(known->second, bytes);
        min_bytes_[member.id] = minimum;
        if (limit != 0 && bytes - minimum > limit)
            excess = Excess{member.id, bytes - minimum, obstacle(*topology, member)};
    }
    return excess;
}

std::string_view TombstoneLimit::obstacle(const Topology& topology, const RingMember& absent) const {
    const RingState& ring = topology.ring->state();
    if (cluster_.rounds->is_automatic()) return "early-reaping auto removes no member";
    if (ring.move) return "a ring change is in progress";
    if (std::ranges::count(ring.members, absent.datacenter, &RingMember::datacenter) < 3)
        return "its datacenter has fewer than three members";
    const auto has_one_copy = [](const auto& kind) { return kind->copies == 1; };
    if (ring.replication_factor == 1 || std::ranges::any_of(cluster_.placement.kinds(), has_one_copy))
        return "some keys have one copy only";
    const auto is_ready = [&](const RingMember& member) {
        if (member.id == absent.id) return true;
        const ShardSet& owned = topology.ring->owned(member.id);
        if (member.id == cluster_.self) return (owned & ~cluster_.settled_shards()).none();
        const Peer* const peer = topology.peer(member.id);
        return peer != nullptr && peer->liveness == Liveness::alive && (owned & peer->unsettled).none();
    };
    if (!std::ranges::all_of(ring.members, is_ready)) return "another member is down or catching up";
    if (!cluster_.rounds->takes_part_with_all_but(absent.id))
        return "early-reaping is not enabled on all other members";
    return {};
}

}  // namespace torc
