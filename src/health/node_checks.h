// The checks that need only one node's figures.
#pragma once

#include "health/findings.h"
#include "health/survey.h"

namespace torc {

/// The node must have answered.
void check_node(const SurveyedNode& node, HealthFindings& findings);

}  // namespace torc
