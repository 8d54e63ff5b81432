// The consensus groups' part of /metrics (docs/reference/info-and-metrics.md).
#pragma once

#include "commands/cluster_view.h"
#include "http/metric_text.h"

namespace torc {

/// Writes nothing if there are no groups. A ring's only group gets series of its own; 1,024 groups do so only
/// with `each_group`.
void write_group_metrics(const ConsensusFigures& figures, bool each_group, MetricText& out);

}  // namespace torc
