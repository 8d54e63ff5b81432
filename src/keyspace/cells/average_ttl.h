// The estimate behind `avg_ttl` in the INFO of a cluster node.
//
// Thread rule: any thread. It never waits for a lock or the disk.
#pragma once

#include <cstdint>

#include "engine/store.h"
#include "keyspace/cluster_state/cluster_core.h"

namespace torc {

/// The mean remaining TTL in a sample of this node's keys of the stored database `db`, or 0 if the sample is
/// empty. The sample leaves out locked shards and keys in tables.
int64_t average_ttl_ms(Store& store, const ClusterCore& cluster, DbId db, int64_t now_ms);

}  // namespace torc
