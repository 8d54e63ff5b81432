// Who takes part in requests for one shard, by one topology: worked out once and kept until the topology
// changes. And the arithmetic of consistency levels over it.
#pragma once

#include <bit>
#include <boost/container/small_vector.hpp>
#include <cstdint>
#include <map>
#include <vector>

#include "base/config/consistency.h"
#include "keyspace/cluster_state/cluster_core.h"

namespace torc {

struct Replica {
    NodeId id = 0;
    bool self = false;
    bool owner = false;       // now; else once the ring's move is finished
    bool next_owner = false;  // once the move is finished
    bool alive = false;       // not even suspected
    bool usable = false;      // alive or suspected
    bool settled = false;     // its copy is proven, and all leave deciding to it
    bool ceded = false;       // by this node, lately: others may not know (take_over.h)
    bool local = false;       // in this node's datacenter
    bool stepped_down = false;  // it coordinates only if no other replica is usable (step_down.h)
    DiskState disk = DiskState::healthy;
    uint16_t datacenter = 0;
    int64_t ping_ms = 0;

    /// False if a comparison with it may take long or fail.
    bool is_quick_to_compare() const { return self || (alive && settled && disk == DiskState::healthy); }
    friend bool operator==(const Replica&, const Replica&) = default;
};

struct ShardPlan {
    uint64_t version = 0;  // of the topology; 0: not made yet
    int self = -1;         // our place, -1: we're none of them
    int first = -1;        // who coordinates in health: the first owner, local datacenter first
    int best = -1;         // who does now: coordinator()
    bool taken = false;    // this node had taken the shard when the plan was made
    bool all_here =
        false;  // this node is an owner, the others are usable, and nobody else is about to be one
    bool all_near = false;  // ... and they are alive, settled and in this datacenter: any will do for a read
    size_t owners = 0;
    /// Owners in preference order, then owners to come; at most 16. The usual three stand in the plan itself.
    boost::container::small_vector<Replica, 3> replicas;
    std::vector<NodeId> fallbacks;  // usable members that are no replicas, nearest first

    /// The first alive and settled owner, local datacenter first; else the first alive, else the first
    /// usable, else -1. An owner that has stepped down or yields comes last.
    int coordinator() const { return best; }
    /// Has this node left the shard to that one, which comes before it?
    bool ceded_to_earlier(NodeId node) const;
    bool self_owns() const { return self >= 0 && replicas[static_cast<size_t>(self)].owner; }
    bool self_stepped_down() const { return self >= 0 && replicas[static_cast<size_t>(self)].stepped_down; }
    size_t usable_owners() const;
    /// True if that replica has left the shard to one with a better disk.
    bool yields(const Replica& replica) const;
    bool self_yields() const { return !taken && self >= 0 && yields(replicas[static_cast<size_t>(self)]); }
    friend bool operator==(const ShardPlan&, const ShardPlan&) = default;
};

class SharedGroup;

/// The consensus group of the shard's linearizable keys. Null if the ring has no such keys, or the node hasn't
/// started the group yet.
SharedGroup* group_of_shard(const RingTable& ring, const ClusterCore& cluster, ShardId shard);
/// True if this node is the serving leader of that group.
bool serves_group_of(const RingTable& ring, const ClusterCore& cluster, ShardId shard);

/// Whose copy of a shard SCAN, KEYS, DBSIZE and RANDOMKEY show, as every node sees it: the first owner that
/// is there and whose copy is proven, else the first that is there, else 0. With linearizable keys the
/// group's leader comes first, unless it may lack leaderless keys.
NodeId shown_owner(const Topology& topology, const ClusterCore& cluster, ShardId shard);
/// The shards of which this node is the shown_owner().
ShardSet own_shown_shards(const Topology& topology, const ClusterCore& cluster);

/// `copies`: for keys of which so many owners keep one (key_placement.h). Who decides about them is who
/// decides for the shard, whether it keeps them or not: that's to be asked of the plan for kAllOwners.
void make_shard_plan(ShardPlan& plan, const Topology& topology, const ClusterCore& cluster, ShardId shard,
                     Copies copies = kAllOwners);

/// The coordinators of all plans, each with its shards.
std::map<NodeId, ShardSet> shards_by_coordinator(const Topology& topology, const ClusterCore& cluster);

/// How many of which replicas must have answered.
class Quorum {
  public:
    Quorum() = default;
    /// `writes`: while the ring moves, in both preference lists.
    Quorum(const ShardPlan& plan, Consistency level, bool writes);
    /// The quorum that a read needs once the ring's move is finished.
    static Quorum after_move(const ShardPlan& plan, Consistency level);
    /// The quorum of a read that all present replicas answer, except those that are down.
    static Quorum of_usable_owners(const ShardPlan& plan, Consistency level);

    /// The replica at this place of the plan has answered (or a stand-in for it).
    void count(size_t replica) { have_ |= 1u << replica; }
    bool counted(size_t replica) const { return (have_ >> replica & 1) != 0; }
    bool met() const;
    /// For -INDOUBT and -NOREPLICAS: of the group that lacks most.
    unsigned have() const;
    unsigned need() const;
    unsigned answers() const { return static_cast<unsigned>(std::popcount(have_)); }

  private:
    struct Group {
        uint32_t members = 0;
        unsigned need = 0;
    };
    void add(const ShardPlan& plan, Consistency level, uint32_t members, uint32_t local);
    void require(uint32_t members, unsigned need);
    Group worst() const;

    boost::container::small_vector<Group, 2> groups_;
    uint32_t have_ = 0;
};

}  // namespace torc
