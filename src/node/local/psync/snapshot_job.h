// Writes the RDB file for a full synchronization from a ReplicaSource, on the disk pool. All replicas that
// ask meanwhile share the file.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <span>
#include <string>

#include "export/field_expiry_keys.h"
#include "rdb/rdb_draft.h"
#include "rdb/rdb_writer.h"

namespace torc {

class ReplicaSource;
class WorkerHost;

class SnapshotJob : public std::enable_shared_from_this<SnapshotJob> {
  public:
    /// The file is created at `path` and unlinked at once. `on_end` runs on a thread of the disk pool when
    /// the job is done or has failed. `field_expiry`: the replicas load hashes whose fields expire.
    SnapshotJob(ReplicaSource& source, WorkerHost& host, Disk& disk, std::string path, bool field_expiry,
                std::function<void()> on_end);

    /// All shards are locked.
    void begin();

    enum class State : uint8_t { runs, done, failed };
    State state() const { return state_.load(std::memory_order_acquire); }
    /// Call it only when the job has failed.
    const Error& error() const { return outcome_.error(); }
    bool has_field_expiry() const { return field_expiry_; }
    /// These carry the expiry of hash fields unless has_field_expiry().
    FieldExpiryKeys& field_expiry_keys() { return field_expiry_keys_; }
    double progress() const;  // 0 to 1
    /// The file's size. Call this and read_at() only when the job is done.
    uint64_t bytes() const { return draft_.bytes(); }
    /// Blocks on the disk.
    Result<size_t> read_at(uint64_t offset, std::span<char> into) const {
        return draft_.read_at(offset, into);
    }

  private:
    Result<void> write(std::string_view piece);
    void step();

    ReplicaSource& source_;
    WorkerHost& host_;
    const bool field_expiry_;
    const std::function<void()> on_end_;
    std::atomic<State> state_{State::runs};
    Result<void> outcome_;
    RdbDraft draft_;
    RdbWriter out_;
    FieldExpiryKeys field_expiry_keys_;
};

}  // namespace torc
