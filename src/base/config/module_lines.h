// The `loadmodule` lines of a Redis or Valkey configuration. Torc loads no modules, but it has JSON, Bloom
// filters and search built in, so a line for one of those asks for nothing that is missing. A module is known
// by the name of its file, which needn't exist.
#pragma once

#include <string_view>
#include <vector>

#include "base/config/config_file.h"
#include "base/result.h"

namespace torc {

inline constexpr std::string_view kBuiltInModuleFiles[] = {
    "rejson", "redisjson", "json", "redisbloom", "rebloom", "valkey_bloom", "redisearch", "search"};
inline constexpr std::string_view kOtherModuleRefusal =
    "Torc loads no modules, and has only JSON, Bloom filters and search built in; remove the line";

bool loads_built_in_module(const ConfigLine& line);

/// The arguments on such a line, as lines of the directives that they stand for. Fails for an unknown
/// argument.
Result<std::vector<ConfigLine>> module_arguments(const ConfigLine& line);

/// True for a line such as `search-timeout 500`. Torc accepts these, and they have no effect.
bool sets_search_module(const ConfigLine& line);
/// Fails if such a line would change the results of queries.
Result<void> check_search_setting(const ConfigLine& line);

}  // namespace torc
