// /metrics shows the counters of INFO under Prometheus' conventions for names and units.
#pragma once

#include <string>
#include <string_view>

namespace torc {

class NodeView;

/// `why_not_ready` is empty on a ready node. `each_group` adds series for each of many consensus groups. Any
/// thread.
std::string node_metrics(NodeView& node, std::string_view why_not_ready, bool each_group);

}  // namespace torc
