#include "node/routing/multi_slot_router.h"

#include <algorithm>

#include "cluster/wire/slots.h"
#include "node/leaderless/quorum/join_op.h"
#include "node/local/clients/key_waits.h"
#include "node/routing/local_read.h"

namespace torc {

std::expected<SlotId, Routed> MultiSlotRouter::leading_slot(const RouteInput& in,
                                                            std::span<const SlotId> slots) {
    SlotId leading = slots.front();
    if (std::ranges::all_of(slots, [&](SlotId slot) { return slot == leading; })) return leading;
    ShardPlans& plans = peers_.plans;
    if (!plans.ring().decides_as_one()) return std::unexpected(switch_.wait_for_one_coordinator(in));
    const NodeId coordinator = coordinator_of(plans.plan(shard_of(leading)));
    Need most_needed = Need::nothing;
    for (const SlotId slot : slots) {
        // A handover goes shard by shard, and takes a moment.
        if (coordinator_of(plans.plan(shard_of(slot))) != coordinator)
            return std::unexpected(switch_.wait_for_one_coordinator(in));
        const Need need = peers_.own_copy.need_of(shard_of(slot), Use::write, Consistency::quorum);
        if (need > most_needed) leading = slot;
        most_needed = std::max(most_needed, need);
    }
    return leading;
}

Routed MultiSlotRouter::route(const RouteInput& in, std::span<const KeyPosition> keys) {
    const bool may_write = rules_.is_write(in);
    std::vector<SlotUse> uses;
    uses.reserve(keys.size());
    for (const KeyPosition& key : keys)
        uses.push_back({rules_.slot_of(in, in.args[static_cast<size_t>(key.index)]),
                        may_write && (key.flags & kKeyRO) == 0});
    const bool write = std::ranges::any_of(uses, &SlotUse::is_written);
    if (write && !in.client.cluster.reads.empty()) return in.wait_for_replies();
    if (!peers_.plans.ring().decides_as_one()) {
        if ((in.spec().flags & kReadonly) != 0 && peers_.cluster.placement.is_plain())
            return route_read(in, uses);
        return in.spec().spread == Spread::by_keys ? splitter_.route_by_keys(in)
                                                   : route_to_written_slot(in, uses);
    }
    std::vector<SlotId> slots(uses.size());
    std::ranges::transform(uses, slots.begin(), &SlotUse::slot);
    const auto slot = leading_slot(in, slots);
    if (!slot) return slot.error();
    return keys_.route(in, *slot, write ? KeyRouter::Access::write : KeyRouter::Access::read);
}

Routed MultiSlotRouter::route_read(const RouteInput& in, std::span<const SlotUse> uses) {
    using Slots = ClusterClient::Command::Slots;
    ClusterClient& state = in.client.cluster;
    const bool is_split = in.spec().spread == Spread::by_keys;
    if (peers_.levels.policies() != nullptr) (void)keys_.apply_policies(in, false);
    LocalRead read(peers_, in, !is_split);
    const bool may_read_here = !state.request.must_join && state.command.slots != Slots::damaged_here &&
                               !state.attempt.joined && !runs_script(in.spec()) &&
                               !may_wait_for_elements(in.spec()) && !CommandRules::sorts_across_slots(in);
    const auto is_served = [&](SlotId slot) { return may_read_here && read.serves(slot); };
    if (std::ranges::all_of(uses, is_served, &SlotUse::slot)) {
        state.command.slots = Slots::read_here;
        return Routed::here;
    }
    if (state.command.slots == Slots::read_here) state.command.slots = Slots::undecided;
    if (!is_split) return route_to_written_slot(in, uses);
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

Routed MultiSlotRouter::route_to_written_slot(const RouteInput& in, std::span<const SlotUse> uses) {
    ClusterClient& state = in.client.cluster;
    const auto written = std::ranges::find_if(uses, &SlotUse::is_written);
    const bool write = written != uses.end();
    const SlotId leading = write ? written->slot : uses.front().slot;
    if (std::ranges::any_of(uses, [&](const SlotUse& use) { return use.is_written && use.slot != leading; }))
        return switch_.wait_for_one_coordinator(in);
    if (!state.attempt.joined) {
        // Commands on its other slots take other ways, so it waits for earlier ones, and later ones for it.
        if (in.is_from_client() && !in.client.replies->empty()) return in.wait_for_replies();
        if (state.command.other_shards != nullptr) state.command.other_shards->clear();
    }
    const Routed routed =
        keys_.route(in, leading, write ? KeyRouter::Access::write : KeyRouter::Access::quorum_read);
    state.forwards_astray |= state.forwards != 0;
    return routed == Routed::here ? read_other_shards(in, uses, shard_of(leading)) : routed;
}

/// Reads one shard at a time: the command is routed again when a quorum has answered.
Routed MultiSlotRouter::read_other_shards(const RouteInput& in, std::span<const SlotUse> uses,
                                          ShardId leading) {
    ClusterClient& state = in.client.cluster;
    std::unique_ptr<std::vector<ShardId>>& others = state.command.other_shards;
    JoinTerms terms;
    terms.level = peers_.levels.level(in.client, false);
    for (const SlotUse& use : uses) {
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
