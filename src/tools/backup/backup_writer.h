// Adds backups of a server or cluster to a directory, which it locks. Each run copies what is new and then
// writes a catalog, so a run that is killed leaves the last backup as it was. One thread; all calls block.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "tools/backup/catalog.h"
#include "tools/backup/chain_plan.h"
#include "tools/backup/copy_context.h"
#include "tools/backup/file_copier.h"
#include "tools/backup/node_group.h"

namespace torc {

struct BackupSummary {
    int64_t time_ms = 0;  // that the backup can restore
    size_t nodes = 0, missing_nodes = 0;
    CopyCounts counts;
    uint64_t removed_bytes = 0;
    bool has_damage = false;  // some of its files were damaged on their nodes
    /// From the first to the last time since the previous backup that should be restorable, but isn't.
    std::optional<TimeWindow> gap;
};

class BackupWriter {
  public:
    /// Creates the directory if it is missing. busy: another process has it. The context must outlive this.
    static Result<std::unique_ptr<BackupWriter>> open(const CopyContext& context);
    BackupWriter(const CopyContext& context, std::unique_ptr<DirectoryLock> lock, Catalog catalog);

    /// One backup. With `keep_ms`, a complete one then removes those that are older. The nodes keep their log
    /// for the next run as long as this object lives and keep_alive() is called.
    Result<BackupSummary> run(std::optional<int64_t> keep_ms);
    void keep_alive() { nodes_.keep_alive(); }
    /// Removes what only times before `from_ms` need (prune_catalog()). Returns the number of bytes.
    Result<uint64_t> prune(int64_t from_ms);

  private:
    using Plans = std::map<uint64_t, ChainPlan>;  // by node

    Result<void> connect();
    void end_chains_with_missing_files();
    std::optional<TimeWindow> warn_of_gaps(int64_t since_ms) const;
    Plans plan(const NodeGroup::Histories& histories, int64_t max_age_ms);
    /// Removes the plans of nodes that fail. An error is the local disk's, or that of the last node.
    Result<CopyCounts> copy(Plans& plans, const NodeGroup::Histories& histories);
    Result<void> copy_node(FileCopier& copier, ChainPlan& plan, const NodeHistory& history);
    Result<BackupSummary> commit(Plans plans);
    Result<uint64_t> remove_old(int64_t from_ms, bool is_pruning);

    const CopyContext& context_;
    const std::unique_ptr<DirectoryLock> lock_;
    Catalog catalog_;
    NodeGroup nodes_;
    bool is_first_run_ = true;
    bool has_kept_leases_ = false;  // since an earlier complete run
};

}  // namespace torc
