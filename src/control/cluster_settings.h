// What the configuration says of the cluster, read and checked.
#pragma once

#include "base/config/config.h"
#include "base/result.h"
#include "control/control_plane.h"

namespace torc {

/// All but the node's id, the random seed and the level host. The error names the directive.
Result<ControlPlane::Settings> cluster_settings(const Config& config);
/// The port that the bus listens on.
uint16_t bus_port(const Config& config);
/// "host:port", an IPv6 host in brackets.
Result<Endpoint> parse_endpoint(std::string_view text);

}  // namespace torc
