// Clears the shards on the KeyMoveBoard of misplaced keys. It walks this node's copy of a shard, moves what
// it finds (key_move.h), and walks again. The shard is clear when a walk finds nothing, and begins after all
// locks from before the first walk have ended: their transactions could still create a key under its earlier
// name.
//
// Thread rule: the worker's thread. Each worker looks after its share of the shards.
#pragma once

#include "keyspace/cells/misplaced_cells.h"
#include "node/transactions/key_move.h"

namespace torc {

class MisplacedKeyMover {
  public:
    explicit MisplacedKeyMover(ExecutorParts& parts) : parts_(parts) {}

    void on_timer() { start_more(); }
    /// No walk's result is used from now on.
    void stop() { lifetime_ = nullptr; }

  private:
    struct Findings {
        std::vector<AttemptId> locks;
        std::vector<MisplacedCell> keys;
    };
    /// The work on one shard in one epoch.
    struct Job {
        std::optional<std::vector<AttemptId>> early_locks;  // that are left; nothing before the first walk
        std::vector<MisplacedCell> keys;                    // of the last walk, which have yet to move
        std::unique_ptr<KeyMove> move;
        bool has_moved = false;  // since the last walk
        int64_t fruitless_passes = 0;
        int64_t next_walk_ms = 0;
    };

    static std::optional<Findings> look_at(CellStore& cells, ShardId shard, const ColocationRules& rules);
    ShardSet pending() const;
    void start_more();
    void walk(ShardId shard);
    void on_walked(ShardId shard, std::optional<Findings> found);
    void move_next_keys(ShardId shard);
    void end_pass(ShardId shard);

    ExecutorParts& parts_;
    std::shared_ptr<void> lifetime_ = std::make_shared<bool>();
    uint64_t epoch_ = 0;  // of the jobs
    std::map<ShardId, Job> jobs_;
    ShardSet running_;
};

}  // namespace torc
