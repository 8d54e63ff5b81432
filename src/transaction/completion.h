// Brings an attempt to its end once its outcome is decided. Its executor does that, or any node that finds
// its locks abandoned. Both may do so at once, because a shard applies changes only together with unlocking.
//
// Thread rule: the port's thread.
#pragma once

#include <map>

#include "transaction/step_port.h"

namespace torc {

struct AttemptRef {
    AttemptId id;
    bool is_linearizable = false;
    ShardId primary = 0;
    bool moves_keys = false;
    bool has_dots = false;  // true only on the executor

    ShardStep step(StepKind kind, ShardId shard) const {
        return {.kind = kind,
                .shard = shard,
                .is_linearizable = is_linearizable,
                .attempt = id,
                .moves_keys = moves_keys,
                .has_dots = has_dots && kind == StepKind::apply,
                .primary = primary};
    }
    ShardStep apply_step(ShardChanges changes) const;
};

struct Applied {
    bool is_complete = true;  // no shard has the attempt's changes locked any more
    bool is_exact = true;     // each shard has confirmed to this node that it applied all its changes, once
    bool is_partial = false;  // a shard has left out changes
    std::map<ShardId, std::string> replies = {};  // of shipped commands
};

/// Applies a committed record: in the other shards first, and then in the primary one, which drops it.
void apply_record(const SharedStepPort& port, const AttemptRef& attempt, CommitRecord record,
                  int64_t deadline_ms, std::function<void(Applied)> done);

/// Unlocks shards in which the attempt changes nothing. `done` learns whether all have answered.
void unlock_shards(const SharedStepPort& port, const AttemptRef& attempt, const std::vector<ShardId>& shards,
                   std::function<void(bool)> done);

/// Aborts the attempt or completes it, and frees its locks in `shards`. It tries each step once. It is safe
/// even if the executor still runs.
void recover_attempt(const SharedStepPort& port, const AttemptRef& attempt, std::vector<ShardId> shards,
                     std::function<void(bool succeeded)> done);

}  // namespace torc
