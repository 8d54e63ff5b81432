// The file `cluster-orders`: changes of the cluster that an operator has ordered and that the ring or the
// list of members doesn't show yet. An order is stored before its command answers, and resumed after a crash.
//
// Thread rule: any thread. All calls but take_restored() wait for the disk.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <string>
#include <vector>

#include "base/io/disk.h"
#include "cluster/wire/node_id.h"

namespace torc {

struct ClusterOrder {
    enum class Kind : uint8_t { drain = 1, forget = 2, force_remove = 3, reset = 4, set_coordinators = 5 };

    Kind kind = Kind::drain;
    uint64_t argument = 0;    // a node's id, a value of Coordinators, or 1 for a hard reset or a forced drain
    uint64_t cluster_id = 0;  // of the ring for which it was given
    friend bool operator==(const ClusterOrder&, const ClusterOrder&) = default;
};

class OrderFile {
  public:
    /// The disk must outlive this.
    OrderFile(Disk& disk, std::string directory, NodeId self);

    /// Reads the file. It ignores one that was written under another node id, and warns of a damaged one.
    Result<void> open();
    /// Returns, once, the orders that open() has found and that no later order has replaced.
    std::vector<ClusterOrder> take_restored();
    /// Replaces an equal order, or an earlier choice of coordinators.
    Result<void> add(const ClusterOrder& order);
    Result<void> remove(const ClusterOrder& order);

  private:
    Result<void> store() const;

    Disk& disk_;
    const std::string directory_;
    const NodeId self_;
    std::atomic<bool> has_restored_{false};  // spares each tick the mutex, which is held during syncs
    std::mutex mutex_;
    std::vector<ClusterOrder> orders_, restored_;
};

}  // namespace torc
