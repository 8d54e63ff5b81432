// /metrics: what INFO tells, by the names and units that Prometheus' users expect. Every figure comes from
// the faces that INFO reads, so there is one count of each.
#pragma once

#include <string>
#include <string_view>

namespace torc {

class NodeView;

/// `why_not_ready`: empty when the node is. `each_group`: see group_metrics.h. Any thread.
std::string node_metrics(NodeView& node, std::string_view why_not_ready, bool each_group);

}  // namespace torc
