// A single server's source for Redis replicas: a point-in-time snapshot, and then the effects that each
// command publishes itself (node/local/dispatch/effects.h).
#pragma once

#include <atomic>

#include "node/local/psync/replica_source.h"

namespace torc {

class Snapshots;

class CommandSource final : public ReplicaSource {
  public:
    /// `listeners`: the keyspace reads there whether it has to note changes for replicas.
    CommandSource(Snapshots& snapshots, std::atomic<unsigned>& listeners)
        : snapshots_(snapshots), listeners_(listeners) {}

    void start(WorkerHost& host) override;
    void stop() override;

    void begin_snapshot(RdbWriter& out, bool field_expiry) override;
    Result<bool> step_snapshot(unsigned buckets) override;
    void end_snapshot(bool gives_up) override;
    double snapshot_progress() const override;

  private:
    Snapshots& snapshots_;
    std::atomic<unsigned>& listeners_;
};

}  // namespace torc
