// Recognizes a cluster node's data, which neither a single server nor a snapshot can read.
//
// Thread rule: any thread that may wait for shard locks and the disk.
#pragma once

#include "engine/store.h"

namespace torc {

/// A cluster node's backup has no identity file, but all its records are cells in database 0. Earlier
/// releases opened it on a single server, whose clients may have added keys. Such a directory must still
/// open.
bool holds_only_cells(Store& store, unsigned databases);

}  // namespace torc
