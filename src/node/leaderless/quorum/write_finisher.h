// Finishes a forwarded write whose coordinator has died or fallen silent, on the node that forwarded it
// (docs/internals/replication.md, "Finishing a write").
//
// The command never runs again. The coordinator's merge is sent once more to each other replica, this node
// included, and each judges it as if it had come late from the coordinator. The level must be met without the
// coordinator, whose log may not have the write, and without fallback replicas, which can't detect a race.
//
// Thread rule: the worker's thread.
#pragma once

#include <boost/container/small_vector.hpp>
#include <cstdint>
#include <memory>
#include <string_view>

#include "bus/bus_message.h"
#include "bus/write_receipt.h"
#include "keyspace/cluster_state/shard_plan.h"

namespace torc {

struct PeerLayer;

/// A replica's answer to a write that was sent again for `author`: `done` unless the merge failed, the author
/// is fenced, or the replica has a write of any other actor that this one hadn't seen. `merged` is the reply
/// of kMergeCommand, and `seen` is MergeMessage::seen.
BusStatus judge_resent_write(const PeerLayer& peers, const WriteAuthor& author, const ShardSet& shards,
                             std::string_view seen, std::string_view merged);

class WriteFinisher {
  public:
    /// The forwarding node's knowledge when it sent the command, and so before the write ran.
    struct Baseline {
        NodeId coordinator = 0;
        uint64_t incarnation = 0;  // of the coordinator
        uint64_t epoch = 0;        // of the ring
        uint64_t pauses = 0;       // Fencing::pauses()
    };
    enum class State : uint8_t { waiting, finished, failed };

    /// Sends the write. `merge` must have a valid receipt. Answers, this node's too, arrive later as
    /// acknowledgements for the operation `op`, which must pass them on.
    WriteFinisher(PeerLayer& peers, uint64_t op, const Baseline& baseline, const MergeMessage& merge);

    /// A broken link counts as `refused`.
    void on_answer(NodeId from, BusStatus status);
    State state() const;

  private:
    /// Bounds how long the connection's later reads are held back.
    static constexpr int64_t kTimeoutMs = 500;

    struct Awaited {
        NodeId node = 0;
        size_t place = 0;  // in the shard's plan
    };

    bool is_outdated() const;
    bool waits_for_lease_holder() const;
    void merge_here(const MergeMessage& merge, const WriteAuthor& author);

    PeerLayer& peers_;
    const Baseline baseline_;
    const int64_t deadline_ms_;  // monotonic
    bool has_begun_ = false;
    std::shared_ptr<const ShardPlan> plan_;
    Quorum quorum_;
    boost::container::small_vector<Awaited, 4> awaited_;
};

}  // namespace torc
