// Active expiry on a cluster. A key's coordinator deletes it with a replicated write, and a linearizable
// key's leader with an entry. An index (keyspace/cluster_state/due_index.h) names the due keys, so no others
// are read from disk. It also lists hashes by their first field's expiry, and those go to field_expirer.h.
//
// Thread rule: its worker's thread.
#pragma once

#include <cstdint>
#include <vector>

#include "node/leaderless/cleanup/field_expirer.h"
#include "node/leaderless/cleanup/table_dues.h"
#include "node/leaderless/transfer/cell_copy.h"
#include "node/peers/peer_layer.h"

namespace torc {

class Expirer {
  public:
    Expirer(WorkerCore& worker, PeerLayer& peers, CellCopy& copy, TableDues& table_dues);

    void on_timer();

  private:
    struct Batch {
        ShardId shard = 0;
        int64_t begun_ms = 0;
        std::vector<DueIndex::Ref> refs;  // still to be read
    };
    bool expires_leaderless(ShardId shard) const;
    bool expires_linearizable(ShardId shard) const;
    bool expires_fields_of(std::string_view key) const;
    bool take_due(Batch& batch);
    bool expire(Batch& batch);

    PeerLayer& peers_;
    ClusterCore& cluster_;
    CellCopy& copy_;
    TableDues& table_dues_;
    FieldExpirer fields_;
    std::vector<Batch> reading_;
    unsigned next_shard_ = 0;
};

}  // namespace torc
