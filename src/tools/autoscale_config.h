// The file of `torc autoscale`: directives as in torc.conf.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"
#include "tools/scaling/autoscaler.h"

namespace torc {

struct AutoscaleConfig {
    std::vector<std::string> nodes;  // HOST:PORT
    std::string user;
    std::vector<std::string> start_command, stop_command;  // words, for no shell
    ScalingRules rules;
    int64_t interval_ms = 5000;
};

/// The error names file, line and directive.
Result<AutoscaleConfig> read_autoscale_config(const std::string& path);

}  // namespace torc
