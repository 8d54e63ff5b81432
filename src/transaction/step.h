// The steps of a cross-shard transaction, and their replies (docs/internals/transactions.md). Each step is an
// ordinary command on one shard, so it is routed and replicated like a client's.
//
// Thread rule: values.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "cluster/wire/node_id.h"

namespace torc {

/// Names one attempt of a transaction, or one blocked command. It is never used twice.
struct AttemptId {
    NodeId node = 0;  // the executor
    uint64_t number = 0;

    friend auto operator<=>(const AttemptId&, const AttemptId&) = default;
};

/// The lower one belongs to the older transaction. All attempts of a transaction have the same.
struct TransactionAge {
    int64_t began_ms = 0;
    uint64_t tie_breaker = 0;

    friend auto operator<=>(const TransactionAge&, const TransactionAge&) = default;
};

/// Lets a coordinator tell later whether a key has changed, without keeping anything for the asker.
struct KeyVersion {
    uint64_t digest = 0;     // of its cell, if that has a value, which may have expired; else 0
    uint64_t actor = 0;      // not 0 if the key is absent or expired: the run of the node that says so
    uint64_t deletions = 0;  // that this node had seen in the shard by then

    friend bool operator==(const KeyVersion&, const KeyVersion&) = default;
};

struct StepKey {
    std::string name;  // of the cell
    bool wants_cell = false;
    std::vector<uint32_t> pages = {};
    std::optional<KeyVersion> expected = std::nullopt;
};

/// Asks for the keys of one database in the shard.
struct ListingRequest {
    DbId db = 0;
    std::optional<std::string> pattern;  // without one, only their number

    friend auto operator<=>(const ListingRequest&, const ListingRequest&) = default;
};

enum class StepKind : uint8_t {
    read,      // returns keys that no other attempt has locked
    validate,  // a read that a quorum confirms
    lock,      // locks keys and returns them. With a listing it locks the whole shard
    commit,    // stores the commit record in the primary shard
    apply,     // applies the attempt's changes, if it has any here, and unlocks
    resolve,   // aborts the attempt in its primary shard, unless it has committed
    forget,    // removes the marks that `resolve` has left
    end_wait,  // takes a blocked command out of its keys' queues
    // The rest need bus_since::kStepOptions. The last two have one key.
    drop_parts,  // erases some of the parts that an attempt without a lock has left
    read_part,   // returns commands that build a part of the key's value
    stage,       // stores such a part under the attempt's lock, for `apply`
};
inline constexpr size_t kStepKinds = 11;

struct ShardStep {
    StepKind kind = StepKind::read;
    ShardId shard = 0;
    bool is_linearizable = false;
    AttemptId attempt = {};
    std::vector<StepKey> keys = {};
    /// `commit`: the record. `apply`: the changes. `stage`: the part. `read` and `end_wait`: a blocked
    /// command, if any.
    std::string payload = {};
    std::vector<ListingRequest> listings = {};
    /// The attempt moves keys out of its primary shard, to their new names (docs/internals/colocation.md).
    bool moves_keys = false;
    uint64_t ring_epoch = 0;  // under which the executor has named the keys of a read or lock

    uint64_t cursor = 0;  // `read_part`: where the part begins; `stage`: its number. Both begin with 0

    // ---- options, which need bus_since::kStepOptions
    /// `read` and `validate`: the attempt holds locks, so the step gives way as its `lock` would. It has
    /// `age`.
    bool is_under_locks = false;
    /// `lock`: also locks the shard's gate, a name that no key has (node/transactions/gate.h).
    bool takes_gate = false;
    /// `lock`: reserves a dot for each wanted cell. `apply`: the sender is the executor of such an attempt.
    bool has_dots = false;

    // ---- of `lock`
    TransactionAge age = {};
    ShardId primary = 0;
    bool extends = false;            // the attempt has locks in this shard already
    bool yields_to_waiters = false;  // it may take elements that are reserved for blocked clients
    /// The attempt holds and requests no other lock, so its waiting can't cause a deadlock.
    bool is_first_lock = false;
};

enum class StepStatus : uint8_t {
    done,
    changed,         // a key doesn't have the expected version, and nothing was locked
    conflict,        // another attempt has locked a key
    committed,       // `resolve` has found the record
    aborted,         // `resolve` has ended the attempt, now or earlier
    absent,          // the lock table doesn't know the attempt
    partly_applied,  // a concurrent write has kept some changes from being applied
    failed,          // the step didn't run
    in_doubt,        // the step may have run, or may still run
};

struct FetchedPage {
    uint32_t number = 0;
    std::optional<std::string> bytes;  // nothing: the value has no such page
};

struct FetchedCell {
    KeyVersion version;
    std::string cell = {};  // or the head of a paged one. Empty if there is none, or it wasn't wanted
    std::vector<FetchedPage> pages = {};
    std::string dot = {};  // that is reserved for the key's change (repl/cell/reserved_dot.h), if any
};

struct KeyInListing {
    std::string name;  // of the cell
    ValueType type = ValueType::string;
};

struct ShardListing {
    uint64_t count = 0;
    std::vector<KeyInListing> keys = {};
};

struct StepReply {
    StepStatus status = StepStatus::done;
    /// With `committed`: the record. After a failure: the error. From `lock`: the error that a command gets
    /// for adding data to this shard, if any. From `read_part`: the part. From `apply`: the replies of
    /// shipped commands.
    std::string text = {};
    std::vector<FetchedCell> cells = {};      // for each key of a read or lock
    std::vector<ShardListing> listings = {};  // for each request
    uint64_t least_sequence = 0;              // from `lock`: of the stream ids that its coordinator makes
    bool was_recovered = false;               // from `apply`: recovery may have applied the record too
    /// Not 0 if the step must be sent again for the next part: `read_part` with this cursor, `apply` as it
    /// is.
    uint64_t cursor = 0;

    bool is_failure() const { return status >= StepStatus::failed; }
};

/// A transaction's changes to one shard.
struct ShardChanges {
    ShardId shard = 0;
    std::vector<std::string> keys;
    std::string payload;  // keyspace/workspace/key_changes.h
};
using CommitRecord = std::vector<ShardChanges>;

}  // namespace torc
