// The consensus groups' part of INFO (docs/reference/info-and-metrics.md).
#pragma once

#include "commands/cluster_view.h"
#include "commands/server/info_text.h"

namespace torc {

/// Writes sums over all groups, and the line of a ring's only group. Writes nothing if there is no group.
void write_linearizable_section(const ConsensusFigures& figures, InfoText& out);
/// Writes one line for each group, and nothing if there is none.
void write_groups_section(const ConsensusFigures& figures, InfoText& out);

}  // namespace torc
