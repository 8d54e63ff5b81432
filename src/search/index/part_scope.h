// What one node may see and spend when it makes its part of a query's answer.
//
// Thread rule: any one thread. An error's message is a whole error reply.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "base/result.h"
#include "cluster/wire/shard_set.h"
#include "search/schema/document.h"

namespace torc {

/// A step asks it about every millisecond, also under an index's lock, so it must not wait. If it returns an
/// error, such as a timeout, the step returns that. It may be empty.
using QueryWatch = std::function<Result<void>()>;

struct PartScope {
    const ShardSet& shards;  // documents of the others don't exist for this part
    DocumentSource& documents;
    QueryWatch watch;
    uint64_t max_bytes = UINT64_MAX;  // of the part, and of what a step holds in memory
    bool is_only_part = false;
    double indexed_share = 1;          // below 1 while the index is being built; only FT.INFO runs then
    std::string_view stop_error = {};  // not empty if the index is stopped, and so empty; as above
};

}  // namespace torc
