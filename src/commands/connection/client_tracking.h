// The subcommands of CLIENT for client-side caching. Their rows are in client.cc.
#pragma once

namespace torc {

struct Call;

void client_caching(Call& call);
void client_getredir(Call& call);
void client_tracking(Call& call);
void client_trackinginfo(Call& call);

}  // namespace torc
