// The end of tombstones. A key that was deleted longer than tombstone-horizon ago may be forgotten once
// nobody holds anything older that would come back: every owner has this very tombstone, and every other
// member either has it too or knows nothing of the key (invariant 10; pitfall 2). All members have to be
// up to say so, and no move may be under way. An owner that misses the word to drop it gives it back by
// anti-entropy, and it's tried again.
//
// With `early-reaping` the members are asked after a second, and what they confirm waits for a few rounds in
// place of the horizon (keyspace/cluster_state/reaping_rounds.h).
//
// A linearizable key has a tombstone only if it was deleted before its prefix was switched. Each owner drops
// its own copy of that, at the same age.
//
// Which tombstones are old enough, an index tells (keyspace/cluster_state/due_index.h): each is read when its time has
// come, and nothing else is. Until then all that it takes in memory is its place in the indexes: the cells of
// those that are a second old, or many, are left to the log, unless they are few and about to be purged.
//
// On its worker's thread; a few shards at a time.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "node/leaderless/cleanup/cleanup_pace.h"
#include "node/leaderless/cleanup/round_runner.h"
#include "node/leaderless/cleanup/table_dues.h"
#include "node/leaderless/transfer/cell_copy.h"
#include "node/peers/peer_layer.h"

namespace torc {

class Reaper {
  public:
    Reaper(PeerLayer& peers, CellCopy& copy, TableDues& table_dues);

    /// Makes the next steps look at a few shards for tombstones that this node answers for.
    void on_timer();
    /// Does the work of so many milliseconds, and returns true if there is more. No shard lock may be held.
    bool step(int64_t ms);

  private:
    class ReapOp;
    class ForgetOp;
    struct Key {
        std::string name;
        uint64_t digest = 0;
        bool is_early = false;  // younger than the horizon
    };
    /// Tombstones that all members have, and that wait for their rounds.
    struct Confirmed {
        ShardId shard = 0;
        std::vector<Key> keys;
        ReapingRounds::Grace grace;
        int64_t since_ms = 0;
    };
    bool everybody_is_up() const;
    bool purges_for_all(ShardId shard) const;
    int64_t horizon_ms() const;
    bool wants_early_purge();
    bool has_few_tombstones() const;
    bool unload_fresh(KeyAllowance allowance);
    bool ask_about_due(KeyAllowance allowance);
    bool take_due(ShardId shard, KeyAllowance& allowance);
    bool read_on(DueBatch& batch, KeyAllowance& allowance);
    void ask_by_kind(ShardId shard, std::vector<Key> keys);
    void purge_linearizable(std::vector<Key>& keys);
    void ask(ShardId shard, std::vector<Key> keys);
    void await_rounds(ShardId shard, std::vector<Key> keys, ReapingRounds::Grace grace);
    bool purge_confirmed(KeyAllowance allowance);
    void reap(const std::vector<Key>& keys);
    static size_t bytes_of(const std::vector<Key>& keys);

    PeerLayer& peers_;
    ClusterCore& cluster_;
    CellCopy& copy_;
    TableDues& table_dues_;
    RoundRunner round_runner_;
    std::vector<DueBatch> reading_;
    std::deque<Confirmed> confirmed_;
    size_t confirmed_bytes_ = 0;
    std::vector<std::pair<ShardId, std::vector<Key>>> halves_;  // of what somebody didn't agree on
    bool is_early_ = false;
    unsigned next_shard_ = 0, shards_left_ = 0;
    unsigned next_unloaded_ = kShards;  // a shard
    bool unloads_all_ = false;
    unsigned batches_of_shard_ = 0;  // in a row
    unsigned running_ = 0;
    int64_t unloaded_ms_ = 0;
    int64_t tombstone_bytes_ = 0, counted_ms_ = 0;  // of the whole node
};

}  // namespace torc
