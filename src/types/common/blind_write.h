// Describes a command that overwrites a key or adds to it although its node could not read a majority of the
// key's replicas (docs/internals/backing.md). An addition fills in what the new value alone doesn't show. The
// cell's write uses that so it survives the merge with whatever the node has missed.
//
// Thread rule: the thread of the command. The names are views into its arguments.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

namespace torc {

struct BlindWrite {
    /// False for a SET.
    bool adds = true;
    /// The cluster time, in milliseconds since 1970.
    int64_t at_ms = 0;
    /// The elements or items that the command has written, even with the value that they had. Other replicas
    /// may have removed or changed them.
    std::vector<std::string_view> elements = {};
    /// The new HyperLogLog or filter has only blind additions, and goes beside the key's other values.
    bool keeps_values = false;
    /// The stamp of this node's earlier such value, if the new one replaces it.
    uint64_t replaced_stamp = 0;
};

}  // namespace torc
