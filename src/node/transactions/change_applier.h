// Applies a transaction's changes to the keys of one shard, on their coordinator. It also reserves the dots
// that let two leaderless coordinators both do that with the same result (repl/cell/reserved_dot.h).
//
// Thread rule: the worker's thread, inside the step's command.
#pragma once

#include "keyspace/workspace/key_changes.h"
#include "node/peers/peer_layer.h"
#include "node/transactions/shard_reader.h"
#include "transaction/lock_table.h"

namespace torc {

class ChangeApplier {
  public:
    ChangeApplier(WorkerCore& worker, PeerLayer& peers)
        : worker_(worker), peers_(peers), reader_(peers.local) {}

    /// For a key that the attempt has locked. Returns the bytes of the dot, or none if it has one already.
    std::string reserve_dot(const AttemptId& attempt, std::string_view name);
    /// For a step that has applied the attempt's changes here, or after which nobody will.
    void close_reservations(const ShardStep& step);

    /// The attempt's lock as an `apply` finds it, with the parts that this step takes.
    struct HeldLock {
        bool is_late = false;  // the lock may have lapsed (keyspace/workspace/late_changes.h)
        std::vector<StagedPart> parts = {};
    };
    /// Adds the outcome to the table's reply.
    void apply(const Call& call, const ShardStep& step, const DecodedChanges& changes, const HeldLock& lock,
               StepReply& reply);
    /// For a move of keys whose lock is missing.
    bool have_arrived(const ShardStep& step, const DecodedChanges& changes) const;

  private:
    struct Change {
        std::string_view name;
        const DecodedChanges::OfKey& key;
        std::string* replies = nullptr;  // gets those of shipped commands
        uint8_t protocol = 2;
        uint64_t part = 0;
        bool is_late = false;
    };

    bool apply_move(const Call& call, const ShardStep& step, const DecodedChanges& changes);
    bool apply_part(const Call& call, const Change& change, const StagedPart& part, bool is_last);
    bool apply_once(const Call& call, const Change& change);
    bool run_commands(const Call& call, const Change& change, bool is_overtaken);
    KeyRef ref_of(std::string_view name) const;

    WorkerCore& worker_;
    PeerLayer& peers_;
    ShardReader reader_;
};

}  // namespace torc
