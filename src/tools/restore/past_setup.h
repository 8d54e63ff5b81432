// The setup of a server or cluster at the moment of a restore.
#pragma once

#include <cstdint>
#include <optional>

#include "export/backup_setup.h"

namespace torc {

struct PastSetup {
    uint64_t source_id = 0;         // as in Catalog
    std::optional<NodeSetup> node;  // none in the backup of a release that didn't record it
    RingState ring;                 // its cluster id is 0 for a single server
};

}  // namespace torc
