// The cluster in Sentinel's terms: one primary, its replicas, and a Sentinel on each node.
//
// This folder answers what client libraries ask of a Redis Sentinel. It watches nothing and elects nobody,
// since the cluster does both (control/primary_choice.h). It has no sockets: server/sentinel/sentinel_loop.h
// feeds it bytes and ticks.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"

namespace torc {

struct SentinelNode {
    std::string id;    // 40 hex digits
    std::string host;  // empty: this node, which doesn't know its address
    uint16_t port = 0;
    uint16_t sentinel_port = 0;  // 0: it has none, or hasn't said so
    bool is_self = false;
    bool is_down = false;
    /// False as soon as its bus link breaks or it is suspected, which is seconds before it is declared down.
    bool is_linked = true;
    int64_t silent_ms = 0;
};

struct SentinelView {
    std::string master_name;
    std::string own_id;
    uint64_t epoch = 0;
    /// False while this node reaches no quorum, belongs to no ring, or is a single server under REPLICAOF.
    /// The primary and the replicas are then marked as down.
    bool knows_primary = false;
    /// False without a ring and under REPLICAOF. `primary` is then this node, and there are no replicas.
    bool names_primary = false;
    SentinelNode primary;
    std::vector<SentinelNode> replicas;
    std::vector<SentinelNode> other_sentinels;
};

/// The node, as a Sentinel connection needs it.
class SentinelHost {
  public:
    virtual ~SentinelHost() = default;

    virtual SentinelView view() const = 0;
    /// `sentinel-password`; empty: none.
    virtual std::string password() const = 0;
    /// Whether the data port asks for a password.
    virtual bool data_needs_password() const = 0;
    /// Begins to move the primary. The error is a whole reply.
    virtual Result<void> fail_over() = 0;
};

}  // namespace torc
