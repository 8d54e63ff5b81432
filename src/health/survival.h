// Whether a cluster would survive the loss of any one node: it would lose no acknowledged write, and every
// key would stay readable and writable at the default consistency levels.
//
// The count assumes that the members without a usable copy share a shard. That is exact for one such member,
// and where each node holds every key. Otherwise it errs toward "no".
#pragma once

#include "health/findings.h"
#include "health/survey.h"

namespace torc {

enum class Survival : uint8_t { yes, no, unknown };

/// Adds a critical finding for each reason for `no`, and an unchecked one for `unknown`.
Survival judge_survival(const Survey& survey, HealthFindings& findings);

}  // namespace torc
