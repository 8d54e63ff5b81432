// The checks that compare the members of a cluster: their versions, settings, clocks and machines.
#pragma once

#include "health/findings.h"
#include "health/survey.h"

namespace torc {

/// The ring must be known.
void check_cluster(const Survey& survey, HealthFindings& findings);

}  // namespace torc
