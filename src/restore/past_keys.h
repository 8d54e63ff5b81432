// The keys that a server or a cluster had at one moment.
//
// The walk reads each node's files in sequence, and looks each key up on the other nodes. So memory holds the
// nodes' indexes and one value, however the keys are spread over the slots.
//
// - A leaderless key is the merge of all nodes' cells, those of fallback replicas included. The first node
// that
//   has the key reports it.
// - A linearizable key comes from the replica with the highest position in its group, which would also win an
//   election. A merge would bring back keys that were deleted without a tombstone.
//
// One thread; blocks on the disk.
#pragma once

#include <array>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "restore/key_filter.h"
#include "restore/past_value.h"
#include "restore/restore_plan.h"

namespace torc {

class PastKeys {
  public:
    using Progress = std::function<void(double)>;  // 0 to 1

    /// Cuts the plan's logs into folders below `scratch`, which must outlive the result, and opens them.
    static Result<PastKeys> open(const RestorePlan& plan, const std::string& scratch, const ValueTerms& terms,
                                 const Progress& progress);

    /// The LSN of the last change up to the moment, on any node; 0 if there was none.
    Lsn last_change() const { return last_change_; }
    /// Describes damage that may have cost keys, or uncovered older values. A walk may add to it.
    std::vector<std::string> losses() const;

    /// Visits each key once that isn't absent, in no order. An error from `visit` ends the walk.
    using Visit = std::function<Result<void>(unsigned db, std::string_view key, PastValue value)>;
    Result<void> walk(const KeyFilter& filter, const Visit& visit, const Progress& progress);
    PastValue find(unsigned db, std::string_view key);

  private:
    /// For each shard of a node, the keys that were found there from an earlier node.
    using Reported = std::array<uint64_t, kShards>;

    void note_damage(const MomentFiles& files);
    void choose_replicas_for_groups();
    bool is_reported(size_t node, ShardId shard) const;
    /// Returns all copies that count, or none if another node reports the key.
    std::vector<KeyCopy> gather(size_t node, const RecordView& record);

    std::vector<std::unique_ptr<NodeCopy>> nodes_;
    std::shared_ptr<const RingTable> ring_;     // null for a single server
    std::vector<NodeCopy*> linearizable_from_;  // by shard; null if no replica is usable
    std::vector<Reported> reported_;            // by node
    std::vector<std::string> losses_;
    ValueTerms terms_;
    Lsn last_change_ = 0;
};

}  // namespace torc
