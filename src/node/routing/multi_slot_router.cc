#include "node/routing/multi_slot_router.h"

#include <algorithm>

#include "cluster/wire/slots.h"
#include "node/leaderless/quorum/join_op.h"
#include "node/local/clients/key_waits.h"
#include "node/routing/local_read.h"

namespace torc {

std::expected<SlotId, Routed> MultiSlotRouter::leading_slot(const RouteInput& in, const KeyFacts& keys) {
    SlotId leading = keys.named.front().slot;
    if (keys.has_one_slot) return leading;
    ShardPlans& plans = peers_.plans;
    const NodeId coordinator = coordinator_of(plans.plan(shard_of(leading)));
    Need most_needed = Need::nothing;
    for (const auto& [slot, is_written] : keys.named) {
        // A handover goes shard by shard, and takes a moment.
        if (coordinator_of(plans.plan(shard_of(slot))) != coordinator)
            return std::unexpected(switch_.wait_for_one_coordinator(in));
        const Need need = peers_.own_copy.need_of(shard_of(slot), Use::write, Consistency::quorum);
        if (need > most_needed) leading = slot;
        most_needed = std::max(most_needed, need);
    }
    return leading;
}

Routed MultiSlotRouter::route_read(const RouteInput& in, const CommandFacts& command) {
    using Slots = ClusterClient::Command::Slots;
    ClusterClient& state = in.client.cluster;
    const bool is_split = in.spec().spread == Spread::by_keys;
    (void)keys_.apply_policies(in, false);
    LocalRead read(peers_, in, !is_split);
    const bool may_read_here = !state.request.must_join && state.command.slots != Slots::damaged_here &&
                               !state.attempt.joined && !runs_script(in.spec()) &&
                               !may_wait_for_elements(in.spec()) && !command.sorts_across_slots;
    const auto is_served = [&](SlotId slot) { return may_read_here && read.serves(slot); };
    if (!state.must_queue_here(false) &&
        std::ranges::all_of(command.keys.named, is_served, &KeyFacts::Use::slot)) {
        state.command.slots = Slots::read_here;
        return Routed::here;
    }
    if (state.command.slots == Slots::read_here) state.command.slots = Slots::undecided;
    if (!is_split) return route_to_written_slot(in, command.keys);
    return splitter_.route_by_nodes(in, [&](SlotId slot) {
        return is_served(slot) ? peers_.cluster.self : node_for_many_slots(in, shard_of(slot));
    });
}

/// A coordinator splits its part by slot where it can't serve it whole, and so must not pass it on whole.
NodeId MultiSlotRouter::node_for_many_slots(const RouteInput& in, ShardId shard) {
    const NodeId coordinator = in.is_from_client() ? coordinator_of(peers_.plans.plan(shard)) : 0;
    const bool can_split =
        coordinator == peers_.cluster.self || peers_.links.version_of(coordinator) >= bus_since::kManySlots;
    return can_split ? coordinator : 0;
}

Routed MultiSlotRouter::route_to_written_slot(const RouteInput& in, const KeyFacts& keys) {
    ClusterClient& state = in.client.cluster;
    const bool write = keys.written_slot.has_value();
    const SlotId leading = keys.written_slot.value_or(keys.named.front().slot);
    if (!state.attempt.joined) {
        // Commands on its other slots take other ways, so it waits for earlier ones, and later ones for it.
        if (in.is_from_client() && !in.client.replies->empty()) return in.wait_for_replies();
        if (state.command.other_shards != nullptr) state.command.other_shards->clear();
    }
    const Routed routed =
        keys_.route(in, leading, write ? KeyRouter::Access::write : KeyRouter::Access::quorum_read);
    state.forwards_astray |= state.forwards != 0;
    return routed == Routed::here ? read_other_shards(in, keys, shard_of(leading)) : routed;
}

/// Reads one shard at a time: the command is routed again when a quorum has answered.
Routed MultiSlotRouter::read_other_shards(const RouteInput& in, const KeyFacts& keys, ShardId leading) {
    ClusterClient& state = in.client.cluster;
    std::unique_ptr<std::vector<ShardId>>& others = state.command.other_shards;
    JoinTerms terms;
    terms.level = peers_.levels.level(in.client, false);
    for (const KeyFacts::Use& use : keys.named) {
        const ShardId shard = shard_of(use.slot);
        const bool is_read = others != nullptr && std::ranges::count(*others, shard) != 0;
        if (shard == leading || is_read) continue;
        // A coordinator needs the other replicas too, since they may have failed over without its knowledge.
        if (peers_.plans.plan(shard).replicas.size() == 1 && peers_.own_copy.is_trusted(shard)) continue;
        if (terms.level == Consistency::one && peers_.plans.plan(shard).self_owns()) continue;
        if (others == nullptr) others = std::make_unique<std::vector<ShardId>>();
        others->push_back(shard);
        state.attempt.joined = false;
        return keys_.read_replicas(in, shard, terms, false);
    }
    return Routed::here;
}

}  // namespace torc
