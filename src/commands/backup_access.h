// The node's side of TORC.BACKUP: leases on its archive, and the bytes of the archive's files.
//
// Any thread; nothing here waits for the disk. Work that needs the disk is only begun. The caller then blocks
// its client, which the node unblocks when take_answer() has the result. The message of an error is a whole
// error reply, with the code NOLEASE if the lease has expired or was never granted.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/result.h"
#include "base/types.h"

namespace torc {

struct ClientState;

class BackupAccess {
  public:
    static constexpr int64_t kDefaultLeaseSeconds = 300, kMaxLeaseSeconds = 3600;
    static constexpr uint64_t kMaxRangeBytes = 1 << 20;

    struct Terms {
        uint64_t node = 0;  // the node's id; for a single server, the id of its directory
        bool has_log = false;
        int64_t retention_seconds = 0;
    };
    struct SealRequest {
        bool with_base = false;
        Lsn copied = 0;  // the client has the log up to here, so the lease no longer pins that part
    };
    struct RangeRequest {
        uint64_t chain = 0;
        std::string name;
        uint64_t offset = 0, bytes = 0;
        bool wants_hash = false;  // 16 hex digits instead of the bytes
    };
    /// Times that `torc backup` should have, but can't restore. Both are inclusive.
    struct Gap {
        int64_t from_ms = 0, until_ms = 0;
    };
    struct Shortfalls {
        Gap last_gap;
        int64_t gap_age_s = -1;         // since a backup has found it; -1: none has
        uint64_t waiting_prefixes = 0;  // linearizable in the node's BGSAVE folder, but not yet in its ring
    };

    virtual ~BackupAccess() = default;

    virtual Terms terms() const = 0;
    virtual Shortfalls shortfalls() const = 0;
    /// Has a base taken for a `log-retention` that is about to be set, and keeps it for a few seconds after
    /// each call. Returns true once that attempt has ended.
    virtual bool prepare_retention() = 0;
    /// Returns a positive number. The lease ends `seconds` after its last use.
    virtual Result<int64_t> open_lease(int64_t seconds) = 0;
    virtual Result<void> renew_lease(int64_t lease) = 0;
    virtual Result<void> close_lease(int64_t lease) = 0;

    /// The answer is the node's history (engine/archive/node_history.h). On the client's thread, as the next.
    virtual Result<void> begin_seal(ClientState& client, int64_t lease, const SealRequest& request) = 0;
    virtual Result<void> begin_read(ClientState& client, int64_t lease, RangeRequest request) = 0;
    /// Saves the present time as that of a complete backup, and the gap that this backup has left. The answer
    /// is empty; a disk error is only logged.
    virtual Result<void> begin_done(ClientState& client, int64_t lease, std::optional<Gap> gap) = 0;
    virtual Result<std::string> take_answer(ClientState& client) = 0;

    /// On a cluster: sends the client an RDB file of all nodes' keys, or an error reply, and then unblocks
    /// it.
    virtual Result<void> begin_cluster_rdb(ClientState& client) = 0;

    /// Call it after each change of the function libraries, which aren't in the log.
    virtual void note_functions() = 0;
    /// Notes the search indexes for later backups. `encoded` is a result of encode_saved_indexes().
    virtual void note_indexes(std::string encoded) = 0;
};

}  // namespace torc
