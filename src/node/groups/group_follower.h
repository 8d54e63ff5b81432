// Applies the entries that a group hands to this node, in their order. Most are applied at once. One that has
// to wait for a lock or the disk goes to a thread that may block, and its group's later entries wait for it.
//
// Thread rule: the driver's thread, with no shard lock held.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "consensus/group_table.h"
#include "keyspace/entries/entry_applier.h"
#include "keyspace/entries/entry_format.h"
#include "node/core/worker_core.h"

namespace torc {

class GroupFollower {
  public:
    /// `on_resumed` is called when an entry that blocked has ended.
    GroupFollower(WorkerCore& worker, std::function<void(GroupId)> on_resumed);

    /// Applies as many as one loop iteration has time for. Returns false if the log takes no more at the
    /// moment.
    bool apply_entries(GroupId id);

  private:
    bool has_room_for(const std::optional<EntryPayload>& payload) const;
    void apply_blocking(const EntryPayload& payload, const StoredPosition& position);
    void end_entry(Group& group, const StoredPosition& position, const EntryApplier::Outcome& outcome);

    WorkerCore& worker_;
    GroupTable& table_;
    const std::function<void(GroupId)> on_resumed_;
    EntryApplier applier_;
    const std::shared_ptr<bool> lives_ = std::make_shared<bool>();
};

}  // namespace torc
