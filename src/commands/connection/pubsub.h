// The part of pub/sub that RESET needs.
#pragma once

namespace torc {

struct Call;

/// Ends all subscriptions of the client, without a reply.
void leave_all_channels(Call& call);

}  // namespace torc
