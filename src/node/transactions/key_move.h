// One transaction that moves some keys of a shard to the names that the co-location rules give them. That
// shard is the primary one, so a key has its new name before it loses the old one. Clients get no events of
// it.
//
// Thread rule: the worker's thread. Its owner keeps it until it has ended.
#pragma once

#include "keyspace/workspace/fetched_data.h"
#include "node/transactions/executor_parts.h"

namespace torc {

class KeyMove {
  public:
    /// `has_moved` is false if the attempt has failed, or has found no key to move.
    using OnEnd = std::function<void(bool has_moved)>;

    /// The cells must be in one shard, and have one level.
    KeyMove(ExecutorParts& parts, const std::vector<std::string>& names, OnEnd done);

    /// `done` is called later. A key that can't move is noted on the KeyMoveBoard.
    void start() { fetch(); }

  private:
    void fetch();
    void run();
    void give_up(std::string_view failure = {});

    ExecutorParts& parts_;
    const std::shared_ptr<const RingTable> ring_;
    const ShardId source_;
    const bool is_linearizable_;
    const OnEnd done_;
    std::shared_ptr<TransactionAttempt> attempt_;
    std::vector<std::pair<std::string, std::string>> names_;  // the old and the new one of each key
    FetchedData fetched_;
    bool is_stale_ = false, lacks_room_ = false;
};

}  // namespace torc
