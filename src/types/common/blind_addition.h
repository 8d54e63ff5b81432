// Describes a command that adds to a key although its node could not read a majority of the key's replicas
// (docs/internals/backing.md). The command fills in what the new value alone doesn't show, and the cell's
// write uses that so the addition survives the merge with whatever the node has missed.
//
// Thread rule: the thread of the command. The names are views into its arguments.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

namespace torc {

struct BlindAddition {
    /// The cluster time, in milliseconds since 1970.
    int64_t at_ms = 0;
    /// The names of the elements that the command has written, even with the value that they had. Other
    /// replicas may have removed or changed them.
    std::vector<std::string_view> elements = {};
    /// For a list: the new elements are at its front, not at its back.
    bool in_front = false;
};

}  // namespace torc
