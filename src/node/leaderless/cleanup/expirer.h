// Keys whose time has passed are deleted, on a cluster, by the node that decides for them: a write that the
// other replicas are sent. Which keys, an index tells (keyspace/cluster_state/due_index.h): those on the disk
// are read when their time has come, and nothing else is. Linearizable keys are deleted by their group's
// leader, in an entry. The index also lists hashes by their first field's time; field_expirer.h gets those.
//
// On its worker's thread.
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
