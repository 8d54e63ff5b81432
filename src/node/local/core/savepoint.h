// Undoes the running command: its changes to keys and pages, and what replicas and listeners would be told.
//
// A single command needs no begin(). It reads all pages before it stores a key (commands/large_values.h), so
// only its changes in the PageOverlay have to be dropped. A script, a transaction or a step of a cross-shard
// transaction stores keys as it goes. Between begin() and keep() or roll_back(), their earlier values are
// therefore copied: by RecordUndo on a single server, and by CellUndo on a cluster.
//
// Thread rule: the worker's thread. A savepoint must end before the command's locks are released.
#pragma once

#include <cstddef>
#include <string_view>

#include "keyspace/record_undo.h"

namespace torc {

struct WorkerCore;

class Savepoint {
  public:
    Savepoint(WorkerCore& worker, Store& store) : worker_(worker), records_(store) {}

    /// Savepoints don't nest.
    void begin();
    /// On a cluster: begins, and copies the command's named keys. Stays closed if they are too large.
    void begin_with_named_keys();
    bool is_open() const { return is_open_; }
    /// The limit on the copies of an open savepoint.
    size_t max_bytes() const;
    /// Copies a locked and loaded key before a command uses it. Returns false if its changes couldn't be
    /// undone.
    bool add_key(DbId db, std::string_view key, bool is_written);
    /// Makes the changes final. Does nothing unless it is open.
    void keep();
    /// Restores the copied keys by further changes in the batch, which the caller must commit.
    void roll_back();

    /// Undoes a command that a cold or unreadable page has interrupted, or a pop that must block instead.
    /// Keys that it found expired stay removed.
    void roll_back_command();
    /// These two mark and undo one command of a script or transaction. Its earlier commands stay applied.
    void begin_inner_command();
    void roll_back_inner_command();

  private:
    WorkerCore& worker_;
    RecordUndo records_;
    bool is_open_ = false;
};

}  // namespace torc
