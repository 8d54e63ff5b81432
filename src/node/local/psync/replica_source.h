// The origin of the snapshot and the stream that FollowerTable sends to Redis replicas. A single server
// restates its commands (CommandSource), and a cluster node the changes of its copy
// (node/peers/cell_feed).
//
// Thread rule: FollowerTable's mutex is held, except where a comment names another rule.
#pragma once

#include <fmt/format.h>

#include <atomic>
#include <cstdint>
#include <string>

#include "base/result.h"
#include "export/snapshot.h"

namespace torc {

class RdbWriter;
class Snapshots;
class WorkerHost;

/// The ids of all streams of one cluster begin with this text.
inline std::string stream_prefix_of(uint64_t cluster_id) {
    return fmt::format("{:016x}", cluster_id);
}

class ReplicaSource {
  public:
    virtual ~ReplicaSource() = default;

    /// Errors, whose message goes into the reply to PSYNC: `busy` for a while, or `refused` until an operator
    /// acts. All shards are locked, and the mutex is not held.
    virtual Result<void> admits_replica() const { return {}; }
    /// Stream ids begin with this text.
    virtual std::string stream_prefix() const { return {}; }
    /// For how many seconds the stream goes on without a replica, given repl-backlog-ttl. 0: for ever.
    virtual int64_t linger_seconds(int64_t configured) const { return configured; }

    // ---- the stream
    /// Begins to note changes. All shards are locked.
    virtual void start(WorkerHost& host) = 0;
    virtual void stop() = 0;
    /// Called `hz` times a second between start() and stop(). `is_awaited`: a replica has taken nearly all
    /// of the stream. An error ends the stream, and its message says why.
    virtual Result<void> on_timer(bool /*is_awaited*/) { return {}; }
    /// The changes that are noted but not in the stream yet. Any thread.
    virtual uint64_t unsent_keys() const { return 0; }
    virtual uint64_t unsent_bytes() const { return 0; }

    // ---- one snapshot at a time, after start()
    /// Writes the file's head and the functions. All shards are locked. `out` lives until end_snapshot().
    /// So does `field_expiry`, which takes all keys in its place unless it is null.
    virtual void begin_snapshot(RdbWriter& out, FieldExpiryKeys* field_expiry) = 0;
    /// Writes so many buckets, on the disk pool and without the mutex. Returns true if there are more.
    virtual Result<bool> step_snapshot(unsigned buckets) = 0;
    /// Follows the last step, on its thread. `gives_up`: that step returned true.
    virtual void end_snapshot(bool gives_up) = 0;
    /// From 0 to 1. Any thread.
    virtual double snapshot_progress() const = 0;
};

/// A single server's source for Redis replicas: a point-in-time snapshot, and then the effects that each
/// command publishes itself (node/local/dispatch/effects.h).
class CommandSource final : public ReplicaSource {
  public:
    /// `listeners`: the keyspace reads there whether it has to note changes for replicas.
    CommandSource(Snapshots& snapshots, std::atomic<unsigned>& listeners)
        : snapshots_(snapshots), listeners_(listeners) {}

    void start(WorkerHost& host) override;
    void stop() override;

    void begin_snapshot(RdbWriter& out, FieldExpiryKeys* field_expiry) override;
    Result<bool> step_snapshot(unsigned buckets) override;
    void end_snapshot(bool gives_up) override;
    double snapshot_progress() const override;

  private:
    Snapshots& snapshots_;
    std::atomic<unsigned>& listeners_;
};

}  // namespace torc
