// Writes the keys, functions and search indexes of a running Torc cluster as an RDB file. No node is sure to
// have the newest copy of all keys, so they are read as a client reads them: with SCAN, and DUMP at the
// cluster's read level. Each key is consistent, but the file is no snapshot of one moment.
#pragma once

#include <functional>
#include <string>

#include "base/result.h"
#include "client/server_socket.h"
#include "cluster/wire/shard_set.h"
#include "rdb/rdb_writer.h"

namespace torc {

struct ExportedCluster {
    std::string first_node;  // HOST:PORT; it names the other nodes if they are needed
    /// Returns a connection that is logged in. Called once for each node.
    std::function<Result<ServerSocket>(const std::string& node)> connect;
    bool lists_all_keys = false;    // the first node does, whatever cluster-keyspace-scope says
    bool for_7_4 = false;           // see RdbWriter::begin()
    ShardSet shards = ~ShardSet();  // whose keys are written
    /// May replace each value's DUMP payload.
    std::function<void(std::string& payload)> convert = [](std::string&) {};
    /// It is asked after each batch of keys, and each second while a node is silent. False ends the export
    /// with an error.
    std::function<bool()> is_wanted = [] { return true; };
};

/// A key that can't be read is an error. `progress`: 0 to 1.
Result<void> export_cluster(const ExportedCluster& cluster, RdbWriter& out,
                            const std::function<void(double)>& progress);

}  // namespace torc
