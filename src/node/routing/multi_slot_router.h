// Takes the routes of leaderless commands whose keys lie in several slots, and that are neither split by slot
// nor run as transactions.
//
// Thread rule: the worker's thread.
#pragma once

#include <expected>

#include "node/routing/command_splitter.h"
#include "node/routing/coordinator_switch.h"
#include "node/routing/key_router.h"

namespace torc {

class MultiSlotRouter {
  public:
    MultiSlotRouter(PeerLayer& peers, CommandSplitter& splitter, KeyRouter& keys,
                    CoordinatorSwitch& coordinator_switch)
        : peers_(peers), splitter_(splitter), keys_(keys), switch_(coordinator_switch) {}

    /// The slot to route by on the one coordinator. It prefers a slot that needs a quorum read. While the
    /// shards are being handed over, the command is paused or refused instead.
    std::expected<SlotId, Routed> leading_slot(const RouteInput& in, const KeyFacts& keys);
    Routed route_read(const RouteInput& in, const CommandFacts& command);
    /// The command may write one slot at most. A read goes by the slot of its first key.
    Routed route_to_written_slot(const RouteInput& in, const KeyFacts& keys);

  private:
    NodeId node_for_many_slots(const RouteInput& in, ShardId shard);
    Routed read_other_shards(const RouteInput& in, const KeyFacts& keys, ShardId leading);

    PeerLayer& peers_;
    CommandSplitter& splitter_;
    KeyRouter& keys_;
    CoordinatorSwitch& switch_;
};

}  // namespace torc
