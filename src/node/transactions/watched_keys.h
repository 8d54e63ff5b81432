// WATCH on a ring with cross-shard transactions. The connection keeps the versions of its keys, and EXEC has
// them checked when it locks the keys. The coordinators keep nothing, so such a watch needs no cleaning up.
//
// Thread rule: the worker's thread.
#pragma once

#include "node/routing/route_input.h"
#include "node/transactions/executor_parts.h"

namespace torc {

struct WatchedKeys {
    /// By the client's database and key, and then by slot. A moving key has two.
    std::map<std::pair<DbId, std::string>, std::map<SlotId, KeyVersion>> versions;
    SlotId slot = 0;           // of the first key
    bool has_one_slot = true;  // so the keys are also watched in a session, for an EXEC within that slot
    bool is_lost = false;      // some key has no version

    /// False if a key may have changed in a slot in which it isn't watched.
    bool covers_slots_of(const Colocation& colocation) const;
};

/// Pauses the client until the versions of the WATCH's keys are in ClusterClient::Watch::keys.
void read_watched_versions(ExecutorParts& parts, const RouteInput& in);

}  // namespace torc
