// The file `cluster-members`, from which a restarted node learns its peers' addresses. It is written in the
// background, so that a hanging disk doesn't stop gossip. Errors are only logged: without the file, the node
// asks its seeds again.
//
// Thread rule: the control thread. The object must outlive the tasks that it gives to the host.
#pragma once

#include <atomic>
#include <string>
#include <utility>
#include <vector>

#include "base/io/disk.h"
#include "bus/worker_host.h"
#include "cluster/gossip/member_facts.h"

namespace torc {

class MemberFile {
  public:
    MemberFile(Disk& disk, std::string directory) : disk_(disk), directory_(std::move(directory)) {}

    /// Returns no members if the file is missing or damaged.
    std::vector<MemberFacts> load() const;
    /// Begins a write, unless the file has these members at these addresses. Returns false, and does nothing,
    /// while an earlier write is running.
    bool save(WorkerHost& host, std::vector<MemberFacts> members);

  private:
    Disk& disk_;
    const std::string directory_;
    std::atomic<bool> is_writing_{false};
    std::string saved_addresses_;  // belongs to the write while that is running
};

}  // namespace torc
