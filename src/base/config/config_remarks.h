// The startup messages about directives that are accepted but have no effect.
#pragma once

#include <string>
#include <vector>

#include "base/config/config.h"

namespace torc {

/// Whole sentences; none while all such directives have their defaults.
std::vector<std::string> config_remarks(const Config& config);

}  // namespace torc
