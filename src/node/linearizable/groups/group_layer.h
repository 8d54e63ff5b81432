// The classes of this folder, put together for one worker.
//
// Thread rule: the worker's thread.
#pragma once

#include <functional>
#include <memory>

#include "base/result.h"
#include "node/linearizable/groups/entry_writer.h"
#include "node/linearizable/groups/group_driver.h"
#include "node/linearizable/groups/group_views.h"
#include "node/local/core/node_core.h"

namespace torc {

/// Brings the consensus groups back at a node's start, after the cells are loaded. It blocks on the disk.
/// `has_gaps`: recovery has missed records.
Result<void> load_groups(NodeCore& node, bool has_gaps);

class GroupLayer {
  public:
    using MakeTransfer = std::function<std::unique_ptr<StateTransfer>(GroupDriver&)>;

    GroupLayer(WorkerCore& worker, PeerLayer& peers, MakeTransfer make_transfer);
    ~GroupLayer();

    /// Starts the driver once it is needed. Call it after the topology was refreshed.
    void begin_turn() {
        if (__builtin_expect(driver_ != nullptr || peers_.plans.ring().has_levels(), 0)) drive();
    }
    /// Null on all workers but the first, and until the ring has had linearizable keys.
    GroupDriver* driver() const { return driver_.get(); }
    /// Tells the driver that this thread has changed the group.
    void mark_dirty(GroupId group);
    /// Ends the driver and its transfers.
    void stop();

    GroupViews views;
    EntryWriter writer;

  private:
    void drive();

    WorkerCore& worker_;
    PeerLayer& peers_;
    MakeTransfer make_transfer_;  // null once the driver was made, or may not be
    std::unique_ptr<GroupDriver> driver_;
    std::unique_ptr<StateTransfer> transfer_;
};

}  // namespace torc
