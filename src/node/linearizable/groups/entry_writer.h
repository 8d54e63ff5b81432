// Turns a command that runs on a group's leader into an entry. The dispatcher calls it under the command's
// locks: begin() before the command runs, and commit() in place of Store::commit().
//
// The entry gets its number and its place in the log under the group's mutex, so both orders are the same,
// and a restart finds a copy that is exactly at one position.
//
// Thread rule: the worker's thread.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>
#include <utility>

#include "keyspace/entries/position_records.h"
#include "node/linearizable/groups/group_views.h"
#include "node/local/core/worker_core.h"
#include "node/peers/lease_clock.h"

namespace torc {

class EntryWriter {
  public:
    /// Returns the receipts for the entry of a command that has changed keys. `reply` is empty if the command
    /// now blocks, or has to run again. The result must stay valid until the next call.
    using Receipts = std::function<std::string_view(ClientCore& client, std::string_view reply)>;
    /// Tells the driver of work: directly on its own thread, else through the table.
    using MarkDirty = std::function<void(GroupId)>;

    EntryWriter(WorkerCore& worker, MarkDirty mark_dirty);

    void set_receipts(Receipts receipts) { receipts_ = std::move(receipts); }

    /// Returns false if this node doesn't serve in the term of ClusterClient::entry.
    bool begin(const ClientCore& client);
    /// Returns the LSN of the command's frame, or 0.
    Lsn commit(ClientCore& client, const Prepared& command);
    /// The running command has met a key that it can't read, so a script or transaction may be half done.
    void note_damage() { has_met_damage_ = true; }
    /// Instead of commit(), for a command that has changed nothing and will run again.
    void cancel();

    /// The condition on which the reply of the last committed command may leave.
    const Awaited& awaited() const { return awaited_; }

  private:
    Lsn discard(Group& group, const Prepared& command);
    bool is_time_replicated() const;
    Lsn append(Group& group, ClientCore& client, const Prepared& command);
    Lsn log_frame(const Prepared& command, const StoredPosition& position);
    bool await_reads(Group& group, const ClientCore& client, const Prepared& command);
    Group::LeaseUse use_lease(Group& group);
    ShardId note_changed_shards(const Prepared& command, uint64_t number);
    void end();

    WorkerCore& worker_;
    GroupTable& table_;
    const MarkDirty mark_dirty_;
    LeaseClock lease_clock_;
    int64_t no_lease_before_ms_ = 0;
    Receipts receipts_;
    SharedGroup* shared_ = nullptr;  // of the running command
    int64_t own_time_ms_ = 0;        // the worker's, while the command runs at the group's
    bool has_met_damage_ = false;
    Awaited awaited_;
};

}  // namespace torc
