// Applies the entries that a group hands to this node, in their order. Most are applied at once, in runs that
// share a frame of the log and one position record. An entry that has to wait for a lock or the disk goes to
// a thread that may block, and its group's later entries wait for it.
//
// Thread rule: the driver's thread, with no shard lock held.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string_view>
#include <vector>

#include "consensus/group_table.h"
#include "keyspace/entries/entry_applier.h"
#include "keyspace/entries/entry_format.h"
#include "node/local/core/worker_core.h"

namespace torc {

class GroupFollower {
  public:
    /// `on_resumed` is called when an entry that blocked has ended.
    GroupFollower(WorkerCore& worker, std::function<void(GroupId)> on_resumed);

    /// Applies as many as one loop iteration has time for. Returns false if the log takes no more at the
    /// moment, or a failed read is to be repeated later.
    bool apply_entries(GroupId id);

  private:
    /// The entries that are applied together.
    struct Run {
        std::vector<Group::Entry> entries;
        std::vector<std::string_view> changes;  // of as many of them as are well-formed, and fit
        size_t bytes = 0;
        StoredPosition position;  // of the last of those
    };

    /// A group whose next entry needs a record that the disk has failed to read.
    struct FailingRead {
        unsigned failures = 0;
        int64_t retry_ms = 0;  // in the cluster's time
    };

    void collect_run(GroupId id, const Group& group, const Group::Entry& first, size_t max_entries);
    bool is_logged_without_room(GroupId id, const Group::Entry& entry) const;
    void apply_blocking(const Group& group);
    void end_blocking(const StoredPosition& position, const EntryApplier::Outcome& outcome);
    void end_entries(Group& group, size_t count, const StoredPosition& position,
                     const EntryApplier::Outcome& outcome);

    WorkerCore& worker_;
    GroupTable& table_;
    const std::function<void(GroupId)> on_resumed_;
    EntryApplier applier_;
    Run run_;
    std::map<GroupId, FailingRead> failing_reads_;
    const std::shared_ptr<bool> lives_ = std::make_shared<bool>();
};

}  // namespace torc
