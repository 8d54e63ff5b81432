// One frame of the log for commands that follow each other: those that a connection sent together and that
// lock the same shard. The lock is kept from one to the next, so nobody sees what isn't in the log's buffer
// yet, and the frame is appended before the lock is given back. What several of them change, such as a page
// of a large value, is written once.
//
// While somebody wants to hear of changes each command has a frame of its own: what is told is in the log
// already.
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
    /// The client's command has run, and its changes are in the worker's batch: they wait there for the next
    /// command's, or the frame ends. Returns its LSN then, else 0; whoever has a command in it gets it, too.
    Lsn add_command(ClientCore& client, bool another_follows);
    /// Appends the changes that wait, while the lock is kept.
    void close();

  private:
    void end() override;
    Lsn append();

    WorkerCore& worker_;
    ClientCore* client_ = nullptr;  // whose commands they are
    uint64_t first_reply_ = 0;      // of theirs that may wait for other nodes (ReplyQueue)
};

}  // namespace torc
