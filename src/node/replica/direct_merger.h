// The fast path of a replica: it merges a peer's writes while their frame is being read, without an executor.
// It gives up wherever a request would have to wait (a locked shard, a key on disk, a full log, CLIENT PAUSE)
// or is invalid, and an executor then takes that request. Whole cells may overtake others that wait in an
// executor, because merging is commutative.
//
// Thread rule: the worker's thread.
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "node/replica/merge_acks.h"
#include "repl/cell/cell.h"

namespace torc {

class DirectMerger {
  public:
    DirectMerger(PeerLayer& peers, MergeAcks& acks) : peers_(peers), acks_(acks) {}

    /// Merges and answers whole cells. `first` is the first key. Returns false if it did nothing.
    bool merge_cells(const Sender& from, const KeyRef& first, const MergeMessage& message);

    struct Served {
        size_t messages = 0;
        bool has_receipts = false;  // false: none of them has one
    };
    /// Merges and answers the leading messages that are writes with deltas (repl/cell/cell_delta.h) of one
    /// shard. They share a frame of the log, and those of one key are applied together.
    Served merge_deltas(const Sender& from, std::span<const ArrivedMessage> messages);

  private:
    bool look_up_cells(const KeyRef& first, std::string_view changes);
    bool collect_deltas(ShardId shard, const KeyRef& hashed, std::string_view changes);
    bool add_deltas_of_same_key(std::string_view changes);
    bool apply_deltas();
    bool are_deltas_concurrent(const PeerLink& link, const MergeMessage& message) const;

    PeerLayer& peers_;
    MergeAcks& acks_;
    std::vector<CellView> cells_;           // scratch: the cells that are being merged
    std::vector<std::string_view> deltas_;  // scratch: keys and their deltas, alternating
};

}  // namespace torc
