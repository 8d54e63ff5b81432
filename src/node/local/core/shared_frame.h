// One log frame for consecutive commands of a pipeline that lock the same shard. The lock is held until the
// frame is appended, so no other client sees an unlogged change. A page that several of the commands change
// is written once.
//
// While there are subscribers or Redis replicas, each command has its own frame, so that a change is logged
// before it is announced.
#pragma once

#include <cstddef>

#include "base/types.h"
#include "keyspace/lock_plan.h"

namespace torc {

struct ClientCore;
struct WorkerCore;

/// One per worker, on its thread.
class SharedFrame final : private Unfinished {
  public:
    explicit SharedFrame(WorkerCore& worker) : worker_(worker) {}

    /// There are changes that aren't appended yet.
    bool is_open() const { return client_ != nullptr; }
    /// Adds a command whose changes are in the worker's batch. Returns 0 if the frame stays open. Otherwise
    /// it returns the frame's LSN, for which the replies of all its commands wait.
    Lsn add_command(ClientCore& client, bool another_follows);
    /// Appends the changes that wait, while the lock is kept.
    void close();

  private:
    void end() override;
    Lsn append();

    WorkerCore& worker_;
    ClientCore* client_ = nullptr;  // the sender of the frame's commands
    uint64_t first_reply_ = 0;      // the first of their places in the ReplyQueue
};

}  // namespace torc
