// The `loadmodule` lines of a Redis or Valkey configuration. Torc loads no modules, but it has JSON and Bloom
// filters built in, so a line for one of those asks for nothing that is missing. A module is known by the
// name of its file, which needn't exist.
#pragma once

#include <string_view>
#include <vector>

#include "base/config/config_file.h"
#include "base/result.h"

namespace torc {

inline constexpr std::string_view kBuiltInModuleFiles[] = {"rejson",     "redisjson", "json",
                                                           "redisbloom", "rebloom",   "valkey_bloom"};
inline constexpr std::string_view kOtherModuleRefusal =
    "Torc loads no modules, and has only JSON and Bloom filters built in; remove the line";

bool loads_built_in_module(const ConfigLine& line);

/// The arguments on such a line, as lines of the directives that they stand for. Fails for an unknown
/// argument.
Result<std::vector<ConfigLine>> module_arguments(const ConfigLine& line);

}  // namespace torc
