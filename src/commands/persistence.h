// What commands may ask of the node's persistence and of its life: backups and the end. Thread-safe; nothing
// here waits for a disk.
#pragma once

#include <cstdint>

#include "base/result.h"
#include "base/types.h"

namespace torc {

class Persistence {
  public:
    virtual ~Persistence() = default;

    /// Begins a backup (a consistent directory of links or copies) in the background. False when one runs
    /// already; with `schedule` another one then follows it. The error is a whole error reply.
    virtual Result<bool> start_backup(bool schedule) = 0;
    virtual bool backup_running() const = 0;
    /// Backups that have ended, well or not, and shutdowns that were called off. Ends Block::Kind::backup.
    virtual uint64_t backups_ended() const = 0;
    virtual bool last_backup_ok() const = 0;
    /// True if the last backup was written without some keys, which the disk has lost.
    virtual bool last_backup_lacks_keys() const { return false; }
    /// Unix seconds of the last good backup or save point; of the start when there was none.
    virtual int64_t last_backup_seconds() const = 0;
    /// LSN of the newest change; a Block of Kind::synced on it waits until all so far is on disk.
    virtual Lsn last_lsn() const = 0;
    /// Up to here the log is on the disk.
    virtual Lsn synced_lsn() const { return 0; }
    /// BGREWRITEAOF: renames append-only files that Redis has left in the directory, so that no script takes
    /// them for fresh ones. Unlike the rest, this waits for the disk. The error is a whole error reply.
    virtual Result<void> retire_append_only_files() { return {}; }
    /// Makes a cluster's changed users durable. It too waits for the disk, and its error is a whole reply.
    virtual Result<void> commit_users() { return {}; }

    struct ShutdownWish {
        bool save = false;    // write a backup first
        bool nosave = false;  // with `appendonly yes` the log is synced nevertheless: it is the data
        bool now = false;
        bool force = false;
    };
    /// Asks for the end of the process. Then the connection closes with it, or backups_ended() advances.
    virtual Result<void> request_shutdown(const ShutdownWish& wish) = 0;
    /// False when none was pending.
    virtual bool abort_shutdown() = 0;
};

}  // namespace torc
