// This node's copy of the data, as the cluster's code on one worker may use it: the store, its locks, and the
// state of the log and of memory. It is the adapter that keeps WorkerCore and NodeCore out of that code.
//
// Thread rule: the worker's thread.
#pragma once

#include <cstdint>
#include <vector>

#include "keyspace/cells/cell_keyspace.h"
#include "node/local/core/disk_health.h"
#include "node/local/core/worker_core.h"
#include "node/local/dispatch/disk_faults.h"
#include "node/local/dispatch/serve_waits.h"

namespace torc {

class LocalReplica {
  public:
    explicit LocalReplica(WorkerCore& worker) : worker_(worker), node_(worker.node) {}

    // ---- the worker
    WorkerHost& host() const { return worker_.host; }
    unsigned thread() const { return worker_.index; }
    unsigned threads() const { return worker_.count; }
    /// Its connections, including the executors.
    const std::vector<ClientCore*>& clients() const { return worker_.clients; }
    /// The cluster's wall-clock time at the start of this loop iteration.
    int64_t wall_ms() const { return worker_.now_ms; }
    /// The time for the deadlines of forwarded commands, at that moment (base/node_clock.h).
    int64_t deadline_time_ms() const { return worker_.deadline_time_ms; }
    /// Later than that only while the node can't rule out that its machine was paused.
    int64_t latest_deadline_time_ms() const { return worker_.deadline_time_ms + worker_.possible_lag_ms; }
    const NodeClock& clock() const { return node_.environment.clock; }
    const LiveSettings& settings() const { return node_.config.live; }

    // ---- the data
    Store& store() const { return worker_.run.store; }
    WatchTable& watches() const { return node_.watches; }
    /// The state of the running command, which a direct merge borrows.
    RunningCommand& run() const { return worker_.run; }
    CellKeyspace& cells() const { return static_cast<CellKeyspace&>(*worker_.keyspaces[0]); }
    /// Locks the shard for a request that runs without an executor. Returns false if the request would have
    /// to wait: for the lock, for loading, for CLIENT PAUSE, for memory or for the log.
    bool try_lock(ShardId shard, bool write) const {
        if (is_loading() || node_.pause.holds(write, wall_ms())) return false;
        if (write) {
            const auto limit =
                static_cast<uint64_t>(settings().maxmemory_bytes.load(std::memory_order_relaxed));
            // A cache is always full. It makes room after each frame.
            const uint64_t allowance = evicts() ? limit / 32 : 0;
            if ((limit != 0 && store().used_bytes() > limit + allowance) || !log_takes_more()) return false;
        }
        return worker_.locks.try_take_one(shard);
    }
    void release_locks() const { worker_.locks.release(); }
    /// Wakes the commands that are blocked on the keys in run().ready.
    void wake_blocked() const { serve_waits_later(worker_); }
    /// Wakes those that are blocked on this cell's key, which may have got elements outside a command.
    void wake_blocked_on(std::string_view cell_name) const {
        const DatabaseKey awaited = run().databases.key_of(cell_name);
        if (run().has_waiting()) run().ready.emplace_back(awaited.db, awaited.key);
        wake_blocked();
    }

    // ---- what may hold writes back
    bool is_loading() const { return node_.loading.load(std::memory_order_acquire); }
    bool writes_are_paused() const { return node_.pause.holds(true, wall_ms()); }
    bool expires_actively() const { return node_.active_expire.load(); }
    bool evicts() const { return node_.evicts(); }
    bool is_above_maxmemory() const { return worker_.is_above_maxmemory(); }
    bool make_room() const { return worker_.make_room(); }
    /// False if a merge would have to wait for loading or the log, or may be refused for lack of memory.
    bool takes_background_merges() const {
        return !is_loading() && log_takes_more() &&
               (evicts() || store().log_enabled() || !is_above_maxmemory());
    }

    // ---- the log
    bool log_is_failing() const { return node_.log_is_failing(); }
    bool log_refuses_data(uint64_t bytes = 1) const { return node_.log_refuses_data(bytes); }
    bool log_takes_more() const { return node_.log_takes_more(); }
    bool may_merge_unlogged(uint64_t bytes = 1) const { return node_.may_merge_unlogged(bytes); }
    bool borrow_space(uint64_t bytes) const { return node_.disk_health->borrow_space(bytes); }
    bool waits_for_better_disk(ClientCore& client, ShardId shard, DiskState fault) const {
        return torc::waits_for_better_disk(worker_, client, shard, fault);
    }
    Lsn durable_lsn() const { return node_.durable_lsn(); }
    void request_sync() const { node_.request_sync(); }

  private:
    WorkerCore& worker_;
    NodeCore& node_;
};

}  // namespace torc
