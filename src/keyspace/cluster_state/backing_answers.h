// A coordinator's side of backing (docs/internals/backing.md): which replicas back it, what it has fetched
// from them, and since when a majority has therefore vouched for its copy of each shard.
//
// Thread rule: any thread, except where a section says otherwise. Times are this node's monotonic clock, in
// ms.
#pragma once

#include <array>
#include <atomic>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "keyspace/cluster_state/backing_messages.h"

namespace torc {

class BackingAnswers {
  public:
    /// These count from the request. The first lies a fifth below the shortest promise, for clocks that
    /// differ in speed.
    static constexpr int64_t kCurrentMs = 400, kBackedMs = 900;
    static constexpr int64_t kNever = INT64_MIN / 2;

    BackingAnswers(NodeId self, ActorId actor);

    /// The time of the latest request that a majority, with this node, has answered; or kNever.
    int64_t backed_at_ms(ShardId shard) const { return backed_ms_[shard].load(std::memory_order_acquire); }
    /// Like backed_at_ms(), but it counts only the replicas that this node has fetched from.
    int64_t current_at_ms(ShardId shard) const { return current_ms_[shard].load(std::memory_order_acquire); }
    /// No shard has an earlier current_at_ms(), though all may have a later one.
    int64_t all_current_at_ms() const { return all_current_ms_.load(std::memory_order_acquire); }

    // ---- fetching. At most one fetch of a shard from one replica may run at a time.
    /// Rises when unfetched() may have grown.
    uint64_t version() const { return version_.load(std::memory_order_acquire); }
    /// The other present replicas that back this node, each with the shards that it lacks a fetch of.
    std::vector<std::pair<NodeId, ShardSet>> unfetched() const;
    /// Returns false if the fetch is no longer wanted.
    bool begin_fetch(NodeId replica, ShardId shard);
    /// Has no effect if the fetch was voided since it began.
    void end_fetch(NodeId replica, ShardId shard, bool has_succeeded);
    void void_fetches(const ShardSet& shards);
    void void_fetches_from(NodeId replica);

    // ---- the control thread
    /// An empty view discards all answers.
    void set_view(const BackingView& view);
    /// Discards that replica's answers for all other shards. Returns nothing if there is nothing to ask for
    /// or to release, or if the shards are the last request's and `is_due` is false.
    std::optional<BackingRequest> request(NodeId replica, const ShardSet& shards, bool is_due,
                                          int64_t now_ms);
    void on_answer(NodeId from, const BackingAnswer& answer);

  private:
    struct Backer {
        ShardSet present, next;  // as in BackingView
        ShardSet asked;
        uint64_t min_number = 0;  // the answers to earlier requests don't count
        ActorId actor = 0;
        uint64_t changes = 0;
        int64_t requested_ms = kNever;  // of the latest answer's request
        ShardSet promised;
        ShardSet fetching, fetched;  // in its present turns

        void void_fetches(const ShardSet& shards) {
            fetching &= ~shards;
            fetched &= ~shards;
        }
    };

    void publish(const ShardSet& shards);
    void publish(ShardId shard, int64_t own_ms);
    int64_t own_answer_ms(ShardId shard) const;

    const NodeId self_;
    const ActorId actor_;
    mutable std::mutex mutex_;
    uint64_t epoch_ = 0, number_ = 0;
    std::map<NodeId, Backer> backers_;
    std::atomic<uint64_t> version_{0};
    std::atomic<int64_t> all_current_ms_{kNever};
    std::array<std::atomic<int64_t>, kShards> backed_ms_, current_ms_;
};

}  // namespace torc
