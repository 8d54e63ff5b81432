// Replicates function libraries, so that FUNCTION LOAD, DELETE, FLUSH and RESTORE take effect on all nodes.
//
// Changes from peers wait until no function runs. If two nodes concurrently load libraries with the same
// function name, the later one wins on all nodes.
//
// Thread rule: any thread.
#pragma once

#include <atomic>
#include <map>
#include <string>
#include <string_view>

#include "commands/functions.h"
#include "node/local/core/replicated_map.h"

namespace torc {

class FunctionRunner;

inline constexpr std::string_view kSharedFunctionsFileName = "cluster-functions";

class SharedFunctions final : public ReplicatedMap {
  public:
    /// `directory` is the data directory. The runner has loaded its file. The references must outlive this.
    SharedFunctions(FunctionRunner& runner, Disk& disk, const Clock& clock, std::string directory)
        : ReplicatedMap("functions", kSharedFunctionsFileName, disk, clock, std::move(directory)),
          runner_(runner) {}

    /// True if changes from peers wait to be loaded.
    bool has_work() const;
    /// Loads those changes. The caller holds Store::kUndeclaredKeys.
    void load();

    /// Calls commit() for a client's change. Store's lock kUndeclaredKeys is held.
    Result<void> commit_edit();
    /// Counts the changes of the loaded libraries.
    uint64_t edits() const { return edits_.load(std::memory_order_relaxed); }
    void count_edit() { edits_.fetch_add(1, std::memory_order_relaxed); }

    /// True if another node has changed or removed the library in the last ten seconds. Cluster clients send
    /// the same command to each node.
    bool changed_by_peer_lately(std::string_view library) const;

  private:
    void gather() override;
    void adopt(const std::string& name, const Entry& entry) override;
    void read_from_disk() override;
    bool may_store() const override { return !has_work_; }

    FunctionRunner& runner_;
    std::atomic<uint64_t> edits_{0};
    Functions::Libraries seen_;                             // as of the last gather()
    bool has_work_ = false, is_loading_ = true;             // while loading, no change is a client's
    std::map<std::string, uint64_t, std::less<>> told_us_;  // by peers
};

}  // namespace torc
