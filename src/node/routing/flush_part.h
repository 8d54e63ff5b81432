// The flush of one shard is the only write that is sent again after an attempt in doubt, since it creates
// nothing. That attempt may still run until its deadline, and would then delete what the client has written
// after the reply. So the reply is held back until then.
//
// Only the client's node does this. A node that relays a part reports its doubt at once.
//
// Thread rule: the worker's thread.
#pragma once

#include "node/peers/peer_layer.h"
#include "node/routing/forwarded_request.h"
#include "node/routing/forwarder.h"

namespace torc {

/// Tries for `cluster-request-timeout`. After an attempt in doubt, any error becomes -INDOUBT.
void send_flush_part(PeerLayer& peers, Forwarder& forwarder, ForwardedRequest&& part);

}  // namespace torc
