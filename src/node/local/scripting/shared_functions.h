// The libraries of functions of a cluster: every node has all of them. What FUNCTION LOAD, DELETE, FLUSH and
// RESTORE change on one node holds on all (shared_book.h).
//
// Peers' changes wait in the book until no function runs: only then may libraries change. When two nodes have
// loaded libraries at once that have a function of the same name, the later one stays, on all nodes.
//
// Thread rule: any thread.
#pragma once

#include <atomic>
#include <map>
#include <string>
#include <string_view>

#include "commands/functions.h"
#include "node/local/core/shared_book.h"

namespace torc {

class FunctionRunner;

inline constexpr std::string_view kSharedFunctionsFileName = "cluster-functions";

class SharedFunctions final : public SharedBook {
  public:
    /// `directory`: of the data. The rest outlives this. The runner has what its file says.
    SharedFunctions(FunctionRunner& runner, Disk& disk, const Clock& clock, std::string directory)
        : SharedBook("functions", kSharedFunctionsFileName, disk, clock, std::move(directory)),
          runner_(runner) {}

    /// Have peers changed what isn't loaded here yet?
    bool has_work() const;
    /// Loads it. Store's lock kUndeclaredKeys is held.
    void load();

    /// Calls commit() for a client's change. Store's lock kUndeclaredKeys is held.
    Result<void> commit_edit();
    /// Counts the changes of the loaded libraries.
    uint64_t edits() const { return edits_.load(std::memory_order_relaxed); }
    void count_edit() { edits_.fetch_add(1, std::memory_order_relaxed); }

    /// Has another node changed or removed the library in the last ten seconds? Clients send the same to each
    /// node, and find it done.
    bool heard_lately(std::string_view library) const;

  private:
    void gather() override;
    void adopt(const std::string& name, const Entry& entry) override;
    void read_from_disk() override;
    bool may_store() const override { return !has_work_; }

    FunctionRunner& runner_;
    std::atomic<uint64_t> edits_{0};
    Functions::Libraries seen_;                             // as of the last gather()
    bool has_work_ = false, is_loading_ = true;             // is_loading_: nothing that changes is a client's
    std::map<std::string, uint64_t, std::less<>> told_us_;  // by peers
};

}  // namespace torc
