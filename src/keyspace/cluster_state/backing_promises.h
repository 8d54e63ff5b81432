// A replica's side of backing (docs/internals/backing.md): for each shard, the one node whose writes it
// acknowledges, and how long it has promised to keep to that node.
//
// Thread rule: the control thread changes it, and any thread may call the const functions. Times are this
// node's monotonic clock, in ms.
#pragma once

#include <array>
#include <atomic>
#include <functional>
#include <mutex>
#include <utility>
#include <vector>

#include "keyspace/cluster_state/backing_messages.h"

namespace torc {

class BackingPromises {
  public:
    static constexpr int64_t kPromiseMs = 1000;
    /// For a node that this one has no link to. It is also the wait after a start.
    static constexpr int64_t kShortPromiseMs = 500;
    /// backed() returns this value while backing is off.
    static constexpr NodeId kAnybody = UINT64_MAX;

    BackingPromises(NodeId self, ActorId actor);

    bool is_on() const { return is_on_.load(std::memory_order_acquire); }
    /// The node that this replica backs, 0 for none, or kAnybody. Ask it after a write is stored.
    NodeId backed(ShardId shard) const { return backed_[shard].load(); }
    /// True if this replica backs that node, and has just had a request of it.
    bool is_renewing(NodeId node, ShardId shard, int64_t now_ms) const;

    // ---- the control thread
    /// Forgets all promises. No new ones are made before `not_before_ms`.
    void turn_on(int64_t not_before_ms);
    void turn_off();
    void begin_new_turns(const ShardSet& shards);
    /// The request must be of the node's present run.
    void on_request(NodeId from, const BackingRequest& request);

    struct Peers {
        std::function<bool(NodeId, ActorId)> is_alive;
        std::function<bool(NodeId)> has_link;
        uint64_t newest_epoch = 0;
    };
    using Answers = std::vector<std::pair<NodeId, BackingAnswer>>;
    /// Ends the promises that have run out. Answers the new requests, and those that can be given more now.
    Answers answer(const BackingView& view, const Peers& peers, int64_t now_ms);

  private:
    struct Asker {
        BackingRequest request;  // the latest
        bool is_unanswered = false;
        ShardSet backed;    // as in backed_
        ShardSet promised;  // of those
        int64_t promised_ms = 0, asked_ms = 0;
    };

    void reset(NodeId backed);
    ShardSet end_old_promises(const Peers& peers, int64_t now_ms);
    void begin_backing(NodeId node, const ShardSet& shards);
    void count_change(const ShardSet& shards);
    BackingAnswer answer_to(const Asker& asker) const;

    const NodeId self_;
    const ActorId actor_;
    mutable std::mutex mutex_;
    std::map<NodeId, Asker> askers_;
    int64_t not_before_ms_ = 0;
    uint64_t changes_ = 0;
    std::array<uint64_t, kShards> turn_began_{};  // at this value of changes_
    std::atomic<bool> is_on_{false};
    std::array<std::atomic<NodeId>, kShards> backed_;
};

}  // namespace torc
