// Where a new node's tokens lie: tokens are chosen so that every node's share of the replicas of all shards
// is near what its weight entitles it to, and so that few shards change hands.
//
// Bars (equal nodes, N = 3): most loaded / mean <= 1.05 for 3 to 32 nodes, joins and leaves in any order;
// shards that move <= 1.15 x the ideal share of the node that joins or leaves. The load of a node is the
// number of shards it holds a replica of. With racks (and datacenters) the placement rule of ring.h decides
// who holds what, so the allocator has to look at preference lists, not at token ranges alone. Deterministic:
// the same arguments give the same tokens on every node.
//
// CLUSTER SLOTS has a range for each run of shards with one preference list, so tokens are placed in blocks
// of up to 16 shards. A change halves the blocks where that is needed to meet the bars, or to keep each
// node's first replicas within 1.05 of its share. Joining blocks would move data, so they grow again only
// after all nodes have held everything.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "cluster/ring/ring.h"

namespace torc {

/// Tokens of all `members` after `joiner` (already in `members`) has got its own. `tokens`: present ones.
std::vector<Token> tokens_after_join(std::span<const RingMember> members, std::span<const Token> tokens,
                                     NodeId joiner, uint32_t replication_factor);
/// Tokens of the members other than `leaver`, who is still in `members`.
std::vector<Token> tokens_after_leave(std::span<const RingMember> members, std::span<const Token> tokens,
                                      NodeId leaver, uint32_t replication_factor);
/// Tokens of `members`, who all have some, for another replication factor.
std::vector<Token> tokens_after_factor_change(std::span<const RingMember> members, std::span<const Token> tokens,
                                              uint32_t present_factor, uint32_t next_factor);

}  // namespace torc
