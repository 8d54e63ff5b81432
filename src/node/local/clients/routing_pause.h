// Pauses a client whose command can't be routed yet, because its keys are changing their coordinator.
//
// Thread rule: the worker's thread.
#pragma once

#include "node/local/clients/client_core.h"

namespace torc {

inline void pause_routing(ClientCore& client) {
    // Another node may coordinate meanwhile, so what the command has read from the replicas will be stale.
    client.cluster.joined = client.cluster.caught_up = false;
    client.cluster.joining = true;
    client.pause = Pause::quorum;
}

/// The command is routed again soon, and not from inside this call.
inline void resume_routing(ClientCore& client) {
    client.cluster.joining = false;
    client.handle->wake();
}

}  // namespace torc
