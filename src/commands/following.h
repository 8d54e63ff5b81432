// The state of REPLICAOF, as commands see it. Thread-safe.
#pragma once

#include <cstdint>
#include <string>

namespace torc {

struct ClientState;

struct FollowFacts {
    /// The names are those of ROLE.
    enum class Stage : uint8_t { connect, connecting, handshake, sync, connected };

    std::string host;  // empty unless the node is a replica
    int port = 0;
    Stage stage = Stage::connect;
    std::string history;        // the primary's replication id; empty if unknown
    int64_t offset = 0;         // the stream is applied up to here
    int64_t heard_ms = 0;       // wall clock; 0: never
    int64_t down_since_ms = 0;  // wall clock; 0 if it was never connected
    int64_t snapshot_bytes = 0,
            snapshot_read_bytes = 0;  // of a full synchronisation; 0: the source hasn't said
    /// The number of the primary's commands that this node doesn't have and has refused.
    uint64_t refused = 0;
    std::string error;  // why the link is down; empty if that is unknown

    bool follows() const { return !host.empty(); }
};

class Following {
  public:
    virtual ~Following() = default;

    /// Makes this node a read-only replica of the server. Returns false if it already is one.
    virtual bool follow(const std::string& host, int port) = 0;
    /// All shards must be locked, so that no command of the primary runs afterwards.
    virtual void stop_following() = 0;
    /// REPLICAOF NO ONE: stops following, on a cluster for all nodes. Returns true if the client gets its OK
    /// later, when the other nodes accept writes.
    virtual bool promote(ClientState& /*client*/) {
        stop_following();
        return false;
    }
    virtual FollowFacts facts() const = 0;
};

}  // namespace torc
