// Finds the deletions of clients' keys in a cluster's logs, and passes each on once. It is dated so that a
// restore to any earlier moment still has the key (docs/internals/backups.md).
//
// The frames of all logs must come in the order of their LSNs. One thread.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/ring/ring.h"
#include "engine/format/record_codec.h"
#include "tools/backup/catalog.h"
#include "tools/restore/deletion_bursts.h"
#include "tools/restore/first_copies.h"
#include "tools/restore/lock_times.h"

namespace torc {

class ClusterDeletions {
  public:
    ClusterDeletions(const Catalog& catalog, DeletionBursts& found) : catalog_(catalog), found_(found) {}

    /// `frame`: its first LSN.
    void begin_frame(const CatalogChain& chain, Lsn frame);
    void take(const RecordView& record);
    void end_frame();

  private:
    struct Deletion {
        ShardId shard = 0;
        std::string name;
        std::optional<int64_t> stamp_ms;  // of a leaderless key
    };
    struct NewEntries {
        FirstCopies::Entries entries;
        int64_t time_ms = 0;
    };
    struct ChainRing {
        const char* note = nullptr;  // that the table was made from
        std::optional<RingTable> table;
    };

    void take_position(const RecordView& record);
    void take_lock_table(const RecordView& record);
    void pass_on(const Deletion& deletion, int64_t made_ms);
    bool is_clients_key(const RecordView& record);
    bool lacks_a_log_of(ShardId shard);
    const RingTable* ring();

    const Catalog& catalog_;
    DeletionBursts& found_;
    FirstCopies copies_;
    LockTimes lock_times_;
    std::map<const CatalogChain*, ChainRing> rings_;

    // The present frame. Its positions and lock tables may come after the keys that it deletes.
    const CatalogChain* chain_ = nullptr;
    Lsn frame_ = 0;
    std::vector<Deletion> deletions_;
    std::vector<NewEntries> new_entries_;
    std::map<ShardId, Lsn> locked_since_;  // the shards whose lock table it changes
};

}  // namespace torc
