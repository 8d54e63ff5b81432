// Lets large transactions that conflict run one at a time (docs/internals/transactions.md). Without it each
// would lock hundreds of shards, meet another one, and unlock them again.
//
// The gate is a lock on a reserved name in one shard. This class is one worker's queue in front of it, so
// that the shard has few waiters to wake. The gate only saves work: no result depends on who has it.
//
// Thread rule: the worker's thread. It must outlive its places.
#pragma once

#include <functional>
#include <list>

#include "transaction/step.h"

namespace torc {

class Gate {
  public:
    static constexpr ShardId kShard = 0;
    /// An attempt on more shards is large.
    static constexpr size_t kMaxSmallShards = 16;
    /// A small transaction takes the gate after conflicts for this long, or large ones could starve it.
    static constexpr int64_t kStarvedMs = 1000;

    /// The holder waits for all other attempts but the moves of keys, and they give way to it.
    static TransactionAge age_of_holder(const TransactionAge& own) { return {1, own.tie_breaker}; }

    /// A transaction's place in the queue, which it leaves when this is destroyed.
    class Place {
      public:
        /// `on_turn` is called when the places before this one have gone, unless there are none.
        Place(Gate& gate, std::function<void()> on_turn);
        ~Place();
        Place(const Place&) = delete;
        Place& operator=(const Place&) = delete;

        bool is_first() const { return at_ == gate_.queue_.begin(); }

      private:
        Gate& gate_;
        const std::list<std::function<void()>>::iterator at_;
    };

    /// For an attempt that has met a conflict without the gate. The more locks it has wasted, the more
    /// transactions take the gate without trying.
    void note_conflict(size_t shards);
    /// For an attempt that is about to lock so many shards. `conflicts_for_ms` is the time since the
    /// transaction's first conflict, if it has had one.
    bool is_needed(size_t shards, std::optional<int64_t> conflicts_for_ms);

  private:
    std::list<std::function<void()>> queue_;
    size_t cautious_transactions_ = 0;
};

}  // namespace torc
