// What the tests of placement, and bench/ring_balance.cc, observe of a ring.
#pragma once

#include <algorithm>
#include <map>
#include <span>
#include <string_view>
#include <vector>

#include "cluster/ring/placement.h"
#include "cluster/ring/ring.h"

namespace torc {

/// The preference list of one shard by the rule of ring.h, and the rest of the walk behind it when
/// `whole_walk`.
inline void preference_list(std::span<const RingMember> members, std::span<const Token> tokens, ShardId shard,
                            uint32_t replication_factor, bool whole_walk, std::vector<NodeId>& out) {
    out.clear();
    RingPlacement(members, tokens, replication_factor).append(shard, whole_walk, out);
}

struct RingBalance {
    double worst_over_mean = 0;  // most loaded node / mean, weighted by vnodes
    double mean_shards = 0;
};

inline RingBalance balance_of(const RingState& ring) {
    RingPlacement placement(ring.members, ring.tokens, ring.replication_factor);
    std::map<NodeId, unsigned> held;
    std::vector<NodeId> list;
    size_t all = 0;
    for (unsigned shard = 0; shard < kShards; ++shard) {
        list.clear();
        all += placement.append(shard, false, list);
        for (const NodeId id : list) ++held[id];
    }
    RingBalance balance;
    if (held.empty()) return balance;
    balance.mean_shards = static_cast<double>(all) / static_cast<double>(held.size());
    // Of each datacenter, what its nodes that hold anything hold for each vnode of theirs.
    std::map<std::string_view, std::pair<double, double>> by_datacenter;  // shards, vnodes
    for (const auto& [id, shards] : held) {
        auto& [sum, vnodes] = by_datacenter[ring.member(id)->datacenter];
        sum += shards;
        vnodes += ring.member(id)->vnodes;
    }
    for (const auto& [id, shards] : held) {
        const RingMember& member = *ring.member(id);
        const auto& [sum, vnodes] = by_datacenter[member.datacenter];
        balance.worst_over_mean = std::max(balance.worst_over_mean, shards / (sum * member.vnodes / vnodes));
    }
    return balance;
}

}  // namespace torc
