// Finds the level of a command from its keys, and passes it to the routers of that level
// (docs/internals/linearizable.md). A command on keys of both levels is refused, unless it is split anyway.
//
// Thread rule: the worker's thread.
#pragma once

#include <optional>

#include "node/linearizable/origin/leader_router.h"

namespace torc {

class LevelRouter final : public LevelRouting {
  public:
    explicit LevelRouter(const LeaderRouter::Parts& parts) : parts_(parts), to_leader_(parts) {}

    std::optional<Routed> route_unadmitted(const RouteInput& in) override;
    std::optional<Routed> route(const RouteInput& in) override;
    CommandPath path_of(ShardId shard) override;
    LeaderRouter& to_leader() { return to_leader_; }

  private:
    /// The keys that a command names.
    struct Keys {
        bool has_linearizable = false, has_leaderless = false, has_switching = false;
        std::optional<SlotId> slot;  // of the first
        bool has_one_slot = true;

        void add(KeyLevel level, SlotId key_slot);
    };

    const RingTable& ring() const { return parts_.peers.plans.ring(); }
    bool has_one_group_of_all_keys() const;
    Keys keys_of(const RouteInput& in) const;
    std::optional<Routed> route_own_command(const RouteInput& in);
    std::optional<Routed> route_without_keys(const RouteInput& in);
    std::optional<Routed> route_wait(const RouteInput& in);
    Routed route_flush_part(const RouteInput& in, const ShardSet& shards);
    std::optional<Routed> route_exec(const RouteInput& in);
    std::optional<Routed> route_by_keys(const RouteInput& in, const Keys& keys);
    std::optional<Routed> leave_to_leaderless(const RouteInput& in);
    Routed wait_for_one_group(const RouteInput& in);
    Routed wait_for_ring(const RouteInput& in);

    const LeaderRouter::Parts parts_;
    LeaderRouter to_leader_;
};

}  // namespace torc
