// The requests and answers of backing (docs/internals/backing.md), and the view of the ring that both sides
// use. control/peers/backing.cc encodes the messages.
//
// Thread rule: values.
#pragma once

#include <cstdint>
#include <map>

#include "cluster/wire/node_id.h"
#include "cluster/wire/shard_set.h"
#include "repl/versions/dot.h"

namespace torc {

/// The members of this node's datacenter that are or become replicas, by one topology.
struct BackingView {
    struct Node {
        ShardSet present, next;  // its shards now, and after the ring's move
        ShardSet coordinated;    // by this node's plans
    };
    uint64_t epoch = 0;  // of the ring
    std::map<NodeId, Node> nodes;

    /// The shards whose present replicas differ from those of the other view.
    ShardSet shards_with_other_replicas(const BackingView& other) const {
        ShardSet changed;
        for (const auto& [id, node] : nodes)
            changed |= other.nodes.contains(id) ? node.present ^ other.nodes.at(id).present : node.present;
        for (const auto& [id, node] : other.nodes)
            if (!nodes.contains(id)) changed |= node.present;
        return changed;
    }
};

/// Replaces the sender's earlier requests, and releases the shards that it leaves out.
struct BackingRequest {
    ActorId actor = 0;
    uint64_t number = 0;  // rises with each request of that actor
    int64_t sent_ms = 0;  // by the sender's monotonic clock
    uint64_t epoch = 0;   // of its ring
    ActorId backer = 0;   // these two are of the last answer that it has used
    uint64_t changes = 0;
    ShardSet shards;
};

struct BackingAnswer {
    ActorId asker = 0;  // these three repeat the request
    uint64_t number = 0;
    int64_t sent_ms = 0;
    ActorId actor = 0;
    uint64_t changes = 0;  // how often this actor has begun new turns
    ShardSet promised;
    ShardSet in_new_turn;  // since BackingRequest::changes
};

}  // namespace torc
