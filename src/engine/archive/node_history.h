// All chains of one node: the contents of its file archive/CHAINS, and its reply to TORC.BACKUP SEAL.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "engine/archive/chain.h"

namespace torc {

struct NodeHistory {
    uint64_t node = 0;    // the node's id; for a single server, the id of its directory
    uint64_t run_id = 0;  // random for each start. Within one run, a file's name identifies its contents
    std::vector<uint8_t> prefix_factors;  // the replication factors that `key-policy` gives to prefixes
    std::vector<Chain> chains;            // oldest first; all but the last are ended
};

std::string encode_node_history(const NodeHistory& history);
/// `path` is for the message. corrupt: damaged or malformed; refused: of a newer version.
Result<NodeHistory> decode_node_history(std::string_view bytes, const std::string& path);

}  // namespace torc
