// Makes the nodes' LSNs a hybrid logical clock: each frame carries its sender's LSNs, and the receiver's
// later changes get higher ones. A restore cuts all logs at one LSN, so it has the causes of each change that
// it has (docs/internals/backups.md).
//
// Thread rule: any thread.
#pragma once

#include "bus/bus_message.h"

namespace torc {

struct NodeCore;

class LsnSync {
  public:
    explicit LsnSync(NodeCore& node) : node_(node) {}

    /// For a frame that leaves now. Both are 0 while the node is loading.
    FrameLsns current() const;
    /// Call it before the frame's messages are served. Returns false if the sender's log is dated too far
    /// ahead to be followed.
    bool follow(const FrameLsns& lsns);

  private:
    bool follow_if_plausible(Lsn lsn);

    NodeCore& node_;
};

}  // namespace torc
