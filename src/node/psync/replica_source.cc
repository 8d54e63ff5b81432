#include "node/psync/replica_source.h"

#include <fmt/format.h>

namespace torc {

std::string stream_prefix_of(uint64_t cluster_id) {
    return fmt::format("{:016x}", cluster_id);
}

}  // namespace torc
