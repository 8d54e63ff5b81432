// Removes expired keys on a single server; a cluster has its Expirer. Each worker removes the keys in memory
// from its share of the shards, in short slices between loop iterations. One task on a disk thread removes
// the keys that are only on disk. Hashes in which only some fields have expired go to DueHashes.
#pragma once

#include <memory>
#include <string_view>

#include "base/types.h"

namespace torc {

struct WorkerCore;

/// Takes the hashes in which fields have expired. Implemented by node/leaderless/cleanup/field_expirer.h.
///
/// Thread rule: the worker's thread. A shard may be locked meanwhile.
class DueHashes {
  public:
    /// `db` is a logical database. A hash that is already queued isn't added again.
    virtual void add(DbId db, std::string_view key) = 0;
    /// True if so many are queued that the caller should stop looking for more.
    virtual bool is_full() const = 0;

  protected:
    ~DueHashes() = default;
};

class ActiveExpiry {
  public:
    explicit ActiveExpiry(WorkerCore& worker) : worker_(worker) {}

    /// Must be called before the first on_timer().
    void hand_hashes_to(DueHashes& hashes) { hashes_ = &hashes; }
    /// False on a replica, during an import, while writes are paused, and after DEBUG SET-ACTIVE-EXPIRE 0.
    bool is_on() const;
    void on_timer();

  private:
    void run_slice();
    void start_cold_task();
    /// The readers that are blocked on an expired stream's groups get their error with the worker's next
    /// tick.
    void note_stream(DbId db, std::string_view key);

    WorkerCore& worker_;
    DueHashes* hashes_ = nullptr;
    bool posted_ = false;                                     // the next slice
    std::shared_ptr<bool> lives_ = std::make_shared<bool>();  // for work that returns from another thread
};

}  // namespace torc
