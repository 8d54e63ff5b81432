// The keys and functions of a running Torc cluster as an RDB file. No node has all keys, and no copy alone is
// sure to be the newest, so they are read as a client reads them: SCAN, then DUMP at the cluster's level of
// reads. Each key is whole, but the file is of no one moment.
#pragma once

#include <functional>
#include <string>

#include "base/result.h"
#include "client/server_socket.h"
#include "rdb/rdb_writer.h"

namespace torc {

struct ExportedCluster {
    std::string first_node;  // HOST:PORT; the others are found by it, where they're needed
    /// Returns a connection that is logged in. Called once for each node.
    std::function<Result<ServerSocket>(const std::string& node)> connect;
    bool lists_all_keys = false;  // the first node does, whatever cluster-keyspace-scope says
    bool for_7_4 = false;         // see RdbWriter::begin()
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
