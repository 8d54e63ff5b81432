// Has the promises of all groups written to the PromiseFile, one write at a time, so that the elections of
// many groups share their syncs. It also keeps the node from acknowledging entries with less durability than
// the file tells the next start to expect.
//
// Thread rule: the driver's thread. The file is written on a thread that may block.
#pragma once

#include <functional>
#include <memory>
#include <set>

#include "base/io/repeated_warning.h"
#include "node/linearizable/groups/promise_file.h"
#include "node/local/core/worker_core.h"

namespace torc {

/// Returns the durability that the node's present settings give.
AckDurability durability_of(const NodeCore& node);

class PromiseKeeper {
  public:
    using OnStored = std::function<void(GroupId, const Promise&)>;

    /// After PromiseFile::open().
    PromiseKeeper(WorkerCore& worker, OnStored on_stored);

    /// The promises as they will be once all writes have ended.
    const Promises& wanted() const { return wanted_; }
    const Promises& stored() const { return stored_; }
    void want(GroupId group, const Promise& promise);
    void want_cluster(uint64_t cluster_id);

    /// Begins a write if one is due. After a failure, only with `is_retry`.
    void write(bool is_retry = false);
    /// Flushes the log, has it synced if that is needed, and returns the LSN up to which entries may be
    /// acknowledged.
    Lsn make_durable();
    Lsn durable() const;
    /// True if the last write has failed, or the running one has taken so long that a campaign would time
    /// out.
    bool is_stuck() const;

  private:
    void on_written(const Promises& written, const std::set<GroupId>& groups, const Result<void>& outcome);

    WorkerCore& worker_;
    NodeCore& node_;
    const OnStored on_stored_;
    Promises wanted_, stored_;
    std::set<GroupId> unconfirmed_;  // their promises are in no write yet
    bool is_due_ = false, is_writing_ = false, has_failed_ = false;
    int64_t write_began_ns_ = 0;
    RepeatedWarning trouble_;
    const std::shared_ptr<bool> lives_ = std::make_shared<bool>();
};

}  // namespace torc
