#include "node/routing/multi_slot_router.h"

#include <algorithm>

#include "cluster/wire/slots.h"
#include "node/leaderless/quorum/join_op.h"

namespace torc {

std::expected<SlotId, Routed> MultiSlotRouter::leading_slot(const RouteInput& in,
                                                            std::span<const SlotId> slots) {
    SlotId leading = slots.front();
    if (std::ranges::all_of(slots, [&](SlotId slot) { return slot == leading; })) return leading;
    ShardPlans& plans = peers_.plans;
    if (!plans.ring().decides_as_one()) return std::unexpected(switch_.wait_for_one_coordinator(in));
    const NodeId coordinator = coordinator_of(plans.plan(shard_of(leading)));
    for (const SlotId slot : slots) {
        // A handover goes shard by shard, and takes a moment.
        if (coordinator_of(plans.plan(shard_of(slot))) != coordinator)
            return std::unexpected(switch_.wait_for_one_coordinator(in));
        if (!plans.trusts_own_copy(shard_of(slot))) leading = slot;
    }
    return leading;
}

Routed MultiSlotRouter::route(const RouteInput& in, std::span<const KeyPosition> keys) {
    const bool may_write = rules_.is_write(in);
    std::vector<SlotUse> uses;
    uses.reserve(keys.size());
    for (const KeyPosition& key : keys)
        uses.push_back(
            {key_slot(in.args[static_cast<size_t>(key.index)]), may_write && (key.flags & kKeyRO) == 0});
    const bool write = std::ranges::any_of(uses, &SlotUse::is_written);
    if (write && !in.client.cluster.reads.empty()) return in.wait_for_replies();
    if (!peers_.plans.ring().decides_as_one())
        return in.spec().spread == Spread::by_keys ? splitter_.route_by_keys(in)
                                                   : route_to_written_slot(in, uses);
    std::vector<SlotId> slots(uses.size());
    std::ranges::transform(uses, slots.begin(), &SlotUse::slot);
    const auto slot = leading_slot(in, slots);
    if (!slot) return slot.error();
    return keys_.route(in, *slot, write ? KeyRouter::Access::write : KeyRouter::Access::read);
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
        if (peers_.plans.trusts_own_copy(shard) && !keys_.lacks_handoff(in)) continue;
        if (terms.level == Consistency::one && peers_.plans.plan(shard).self_owns()) continue;
        if (others == nullptr) others = std::make_unique<std::vector<ShardId>>();
        others->push_back(shard);
        state.attempt.joined = false;
        return keys_.read_replicas(in, shard, terms, false);
    }
    return Routed::here;
}

}  // namespace torc
