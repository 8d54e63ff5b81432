// KEYS, SCAN, DBSIZE, RANDOMKEY and the flushes take one replica's keys for all keys of a shard. Above level
// ONE, that replica must be in sync, and must also keep the keys that have a reduced replication factor.
//
// Thread rule: the worker's thread.
#pragma once

#include "node/peers/peer_layer.h"
#include "node/routing/route_input.h"

namespace torc {

/// True if the command walks replicated leaderless keys at a level above ONE, so it must not miss any of
/// them.
bool needs_whole_copies(PeerLayer& peers, const ClientCore& client, const CommandSpec& spec);

/// Returns Routed::here if the walk, or each walk of the transaction, may be routed now. The command waits up
/// to 10 s for replicas that are catching up.
Routed admit_walks(PeerLayer& peers, const RouteInput& in);

/// Returns Routed::here if this node may run a walk that another node has forwarded for `shards`. After a
/// restart or a pause, the walk waits until those shards are in sync, for up to `cluster-request-timeout`.
/// If a shard has moved away, or its keys with fewer copies have, the walk waits and then fails.
Routed admit_forwarded_walk(PeerLayer& peers, const RouteInput& in, const ShardSet& shards);

/// True if the walk covers only this node's share of the keys, and so runs here.
bool walks_own_share(PeerLayer& peers, const RouteInput& in);

/// The error of a walk inside a script, which uses this node's copy and can't wait. Empty if the walk may
/// run.
std::string_view refusal_of_own_walk(PeerLayer& peers, const ClientCore& client, const CommandSpec& spec,
                                     Args args);

}  // namespace torc
