// A cross-shard transaction deletes its keys after its commit, but a restore takes it as whole from the
// commit on (pending_changes.h). This class finds a moment before the commit: the one at which the shard was
// locked.
//
// It knows only when a lock table changed, and when it was empty. If transactions overlap in a shard, the
// result is therefore the lock of an earlier one, by 10 s at most.
//
// One thread.
#pragma once

#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "base/types.h"
#include "cluster/wire/node_id.h"

namespace torc {

class LockTimes {
  public:
    /// Notes a frame that changes a lock table in the node's log. Returns the LSN at which a transaction that
    /// this frame applies had its lock at the earliest. That is `lsn` if the table was empty.
    Lsn note_change(NodeId node, std::string_view table, Lsn lsn, bool is_empty_now);

  private:
    std::map<std::pair<NodeId, std::string>, std::deque<Lsn>> changes_;  // since the table was last empty
};

}  // namespace torc
