// Judges the node's disk by its log, its syncs, its reads and its writes. On a cluster, the node then yields
// each shard that has a replica with a better disk (docs/internals/disk-faults.md).
//
// Thread rule: any thread, once the data is loaded.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <string>

#include "cluster/wire/shard_set.h"
#include "keyspace/cluster_state/disk_state.h"

namespace torc {

struct NodeCore;
class WorkerHost;

class DiskHealth {
  public:
    explicit DiskHealth(NodeCore& node) : node_(node) {}

    /// Every 100 ms, by one worker. Syncs are timed in these ticks, so that a pause of the whole
    /// process doesn't look like a slow disk.
    void on_tick(WorkerHost& host);
    /// The control thread calls this at each of its ticks, because a hung write stops the worker's.
    void check_for_hung_call();
    /// The sync thread calls these around its work.
    void begin_sync() { sync_ticks_ = 0; }
    void end_sync() { sync_ticks_ = kNoSync; }
    /// The log has refused a write of that size. Takes effect at once.
    void note_refusal(uint64_t bytes);

    /// Asks to log so many bytes on a full disk, because reads or deletions depend on them. All such requests
    /// together get at most half of the space that is kept for deletions and compaction.
    bool borrow_space(uint64_t bytes);

    /// Rises whenever the node yields further shards.
    uint64_t times_yielded() const { return times_yielded_.load(); }
    /// For the readiness probe. Empty if the disk is no reason to keep clients away.
    std::string why_not_ready() const;

  private:
    static constexpr int kNoSync = -1;

    // ---- with mutex_ held
    bool is_sync_overdue(int further_ticks) const;
    bool is_replaceable() const;
    bool has_hung_call() const;
    DiskState measure() const;
    void set_state(DiskState state);
    void yield_shards();

    NodeCore& node_;
    std::atomic<int> sync_ticks_{kNoSync};  // since the running sync began
    std::atomic<uint64_t> times_yielded_{0};
    mutable std::mutex mutex_;  // guards the rest
    DiskState state_ = DiskState::healthy;
    ShardSet yielded_;
    int64_t shared_fault_until_ns_ = 0;  // too many peers have had disk faults lately
    uint64_t refused_bytes_ = 0;
    int refusal_ticks_left_ = 0;
    uint64_t borrowed_bytes_ = 0;
};

}  // namespace torc
