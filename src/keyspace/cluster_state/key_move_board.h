// The shards that this node must clear of misplaced keys (docs/internals/colocation.md). The control thread
// assigns them, and the workers report on them. Everything on the board holds for one epoch of the ring.
//
// Thread-safe.
#pragma once

#include <cstdint>
#include <mutex>
#include <string>
#include <utility>

#include "cluster/wire/shard_set.h"

namespace torc {

class KeyMoveBoard {
  public:
    /// Replaces the earlier assignment. Shards that were cleared in this epoch stay so.
    void assign(uint64_t epoch, const ShardSet& shards) {
        const std::lock_guard guard(mutex_);
        if (state_.epoch != epoch) state_ = {epoch};
        state_.assigned = shards;
    }
    ShardSet pending(uint64_t epoch) const {
        const std::lock_guard guard(mutex_);
        return state_.epoch == epoch ? state_.assigned & ~state_.cleared : ShardSet();
    }
    void note_cleared(uint64_t epoch, ShardId shard) {
        const std::lock_guard guard(mutex_);
        if (state_.epoch == epoch) state_.cleared.set(shard);
    }

    /// `failure` is a predicate about this node, for the log.
    void note_failure(uint64_t epoch, std::string failure) {
        const std::lock_guard guard(mutex_);
        if (state_.epoch == epoch) state_.failure = std::move(failure);
    }
    std::string failure() const {
        const std::lock_guard guard(mutex_);
        return state_.failure;
    }

  private:
    struct State {
        uint64_t epoch = 0;
        ShardSet assigned = {}, cleared = {};
        std::string failure = {};
    };

    mutable std::mutex mutex_;
    State state_;
};

}  // namespace torc
