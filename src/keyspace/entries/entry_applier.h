// Makes a follower's keys what the leader's are: a cell overwrites the local one instead of being merged, an
// empty cell deletes the key, and a delta or patch is replayed. One call is one frame of the log.
//
// Thread rule: one thread at a time, which holds no shard lock. Only Mode::may_block waits for locks or the
// disk.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "keyspace/cells/cell_store.h"
#include "keyspace/entries/position_records.h"
#include "keyspace/lock_plan.h"
#include "keyspace/page_overlay.h"

namespace torc {

class EntryApplier {
  public:
    struct Mode {
        bool may_block = false;
        /// For a state transfer, in which a key may be ahead of the entries: deltas and patches that don't
        /// fit are skipped.
        bool skips_misfits = false;
        /// A disk that fails to read a record or page gives Status::unreadable instead of Status::broken.
        bool may_retry = false;
    };
    enum class Status : uint8_t {
        done,
        must_block,  // a lock is taken, or a record is on disk; nothing has changed
        malformed,   // nothing has changed
        unreadable,  // nothing has changed
        /// A delta or patch doesn't fit, or a record can't be read. Earlier changes may have been made; if a
        /// position was given, it is stored as StoredPosition::kBroken.
        broken,
    };
    struct Outcome {
        Status status = Status::done;
        Lsn lsn = 0;  // 0: nothing was logged
    };

    EntryApplier(Store& store, ClusterCore& cluster);

    /// `changes`: as in bus/bus_message.h, without heads; may be empty. `now_ms`: the cluster's time.
    Outcome apply(std::string_view changes, const std::optional<StoredPosition>& position, Mode mode,
                  int64_t now_ms) {
        return apply_run({&changes, 1}, position, mode, now_ms);
    }
    /// The changes of consecutive entries, with the position of the last.
    Outcome apply_run(std::span<const std::string_view> run, const std::optional<StoredPosition>& position,
                      Mode mode, int64_t now_ms);
    /// Reads the keys of these changes from disk, for a later call that may not block. This one blocks.
    void preload(std::string_view changes);

  private:
    struct KeyChange {
        KeyRef key;
        std::string_view cell;
    };

    bool read_changes(std::span<const std::string_view> run);
    void prefetch() const;
    bool lock(ShardId position_shard, bool may_block);
    Status change_keys(Mode mode);
    Status check_changes(Mode mode);
    void record_undo_if_needed();
    bool take_back();
    bool load(const KeyRef& key);
    void overwrite(const KeyChange& change);
    bool patch(const KeyChange& change);

    Store& store_;
    ClusterCore& cluster_;
    CellStore cells_;
    int64_t now_ms_ = 0;
    WriteBatch batch_;
    PageOverlay pages_;
    LockPlan plan_;
    HeldLocks locks_;
    std::vector<KeyChange> changes_;
    std::string head_, patched_;
};

}  // namespace torc
