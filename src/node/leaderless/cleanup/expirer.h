// Active expiry on a cluster. A key's coordinator deletes it with a replicated write, and a linearizable
// key's leader with an entry. An index (keyspace/cluster_state/due_index.h) names the due keys, so no others
// are read from disk. It also lists hashes by their first field's expiry, and those go to field_expirer.h.
//
// Thread rule: its worker's thread.
#pragma once

#include <cstdint>
#include <vector>

#include "node/leaderless/cleanup/cleanup_pace.h"
#include "node/leaderless/cleanup/field_expirer.h"
#include "node/leaderless/cleanup/table_dues.h"
#include "node/leaderless/transfer/cell_copy.h"
#include "node/peers/peer_layer.h"

namespace torc {

class Expirer {
  public:
    Expirer(WorkerCore& worker, PeerLayer& peers, CellCopy& copy, TableDues& table_dues);

    /// Makes the next steps go once round the shards.
    void on_timer();
    /// Does the work of so many milliseconds, and returns true if there is more. No shard lock may be held.
    bool step(int64_t ms);

  private:
    unsigned own_shards() const;
    bool expires_leaderless(ShardId shard) const;
    bool expires_linearizable(ShardId shard) const;
    bool expires_fields_of(std::string_view key) const;
    bool take_due(DueBatch& batch);
    bool expire(DueBatch& batch, KeyAllowance& allowance);

    PeerLayer& peers_;
    ClusterCore& cluster_;
    CellCopy& copy_;
    TableDues& table_dues_;
    FieldExpirer fields_;
    std::vector<DueBatch> reading_;
    unsigned next_shard_ = 0, shards_left_ = 0;
};

}  // namespace torc
