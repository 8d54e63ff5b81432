// The locks and commit records of one shard, and the rules by which steps change them. The table is a hidden
// hash, so replication, repair and ring changes carry it like any key. An attempt may have these fields:
//
//   lock                   it runs. In a shard other than its primary one, it may have committed
//   lock and record        it has committed (primary shard only)
//   lock and parts         it stores large values here, which `apply` writes part by part. The lock can't
//   lapse abort mark             another node has aborted it, and its executor may not know (primary shard
//   only) recovery mark          another node has found its record, or no lock. It gets no lock any more
//   (likewise)
//
// An attempt commits only with the lock in its primary shard, which outlasts all changes to other shards. So
// an attempt without that lock has nothing to apply, and the mark keeps it that way.
//
// Thread rule: that of the hash.
#pragma once

#include <functional>
#include <span>

#include "transaction/step.h"
#include "types/hash/hash_value.h"

namespace torc {

/// Keys are locked by their hashes. A collision only makes a command wait.
uint64_t lock_hash(std::string_view name);

struct AttemptLock {
    /// An attempt that needs more keys of one shard locks the whole shard.
    static constexpr size_t kMaxKeys = 64;

    AttemptId attempt;
    TransactionAge age = {};
    ShardId primary = 0;
    int64_t locked_ms = 0;            // cluster time
    bool moves_keys = false;          // such a lock never lapses
    std::vector<uint64_t> keys = {};  // none: the whole shard
};

/// A part of a key's new value. The table lists it, and a cell of its own has the commands that build it.
struct StagedPart {
    uint64_t key = 0;  // its lock_hash()
    uint64_t number = 0;
    std::string commands = {};  // empty until that cell is read

    friend auto operator<=>(const StagedPart&, const StagedPart&) = default;
};

/// The name of that cell, which is hidden like the table with this name.
std::string part_cell_name(std::string_view table, const AttemptId& attempt, const StagedPart& part);

enum class LockVerdict : uint8_t { free, wait, give_way };

class LockTable {
  public:
    /// Further attempts are treated as if all keys of the shard were locked.
    static constexpr size_t kMaxAttempts = 256;
    /// Returns true for an attempt whose locks no longer count.
    using IsLapsed = std::function<bool(const AttemptId&)>;

    /// Returns false while this copy lacks a part's cell. The table then keeps the part, or other replicas
    /// would keep a cell that no table lists.
    using HasCell = std::function<bool(const StagedPart&)>;

    /// Only `drop_parts` needs `has_cell`.
    explicit LockTable(HashValue& fields, HasCell has_cell = nullptr)
        : fields_(fields), has_cell_(std::move(has_cell)) {}

    std::vector<AttemptLock> locks() const;
    std::optional<AttemptLock> lock_of(const AttemptId& attempt) const;
    /// Nothing unless the attempt has committed, and this is its primary shard.
    std::optional<std::string> record_of(const AttemptId& attempt) const;
    /// The attempts that have a field but no lock.
    std::vector<AttemptId> leftovers() const;

    /// The attempt's parts that are left, in order.
    std::vector<StagedPart> parts_of(const AttemptId& attempt) const;
    /// Those that its next `apply` takes: one that isn't the last of its key, or else all.
    std::vector<StagedPart> next_parts(const AttemptId& attempt) const;
    /// True if a key may have only some of the parts of its new value.
    bool has_parts() const;

    /// For an ordinary command. No keys stand for the whole shard.
    bool is_locked(std::span<const uint64_t> keys, const IsLapsed& is_lapsed) const;
    /// Wait-die (Rosenkrantz and others 1978): an attempt that holds locks waits only for younger ones.
    LockVerdict judge(const ShardStep& step, const IsLapsed& is_lapsed) const;

    /// Changes the table as a step with the verdict `free` demands. The caller applies the changes of an
    /// `apply` if, and only if, the status is `done`. It applies the erased parts before them, and nothing
    /// else if the reply has a cursor.
    StepReply run(const ShardStep& step, int64_t now_ms);
    /// The parts that run() has erased.
    std::span<const StagedPart> erased_parts() const { return erased_parts_; }
    /// True if the hash must be stored, and the reply must wait until it is replicated.
    bool has_changed() const { return has_changed_; }

  private:
    StepStatus lock(const ShardStep& step, int64_t now_ms);
    void erase_parts(const AttemptId& attempt, std::vector<StagedPart> parts);
    std::vector<StagedPart> droppable_parts(const AttemptId& attempt) const;
    bool has_lapsed(const AttemptId& attempt, const IsLapsed& is_lapsed) const;
    StepReply resolve(const AttemptId& attempt);
    StepStatus refuse_without_lock(const ShardStep& step);
    bool has(char kind, const AttemptId& attempt) const;
    void put(char kind, const AttemptId& attempt, std::string_view value);
    void erase(char kind, const AttemptId& attempt);

    HashValue& fields_;
    const HasCell has_cell_;
    bool has_changed_ = false;
    std::vector<StagedPart> erased_parts_;
};

}  // namespace torc
