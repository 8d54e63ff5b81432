// Directives without effect are accepted, so that a redis.conf works. But a few of their values promise a
// protection that Torc doesn't give. Those are refused wherever the protection would matter.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/config/config.h"

namespace torc {

struct UnkeptPromise {
    std::string_view directive;
    std::string why;  // names the directive, its value and the remedy
};

/// Returns the first such value that the configuration would have after `changes`, which are pairs of a
/// directive's main name and its canonical value.
std::optional<UnkeptPromise> find_unkept_promise(
    const Config& config, const std::vector<std::pair<std::string, std::string>>& changes = {});

}  // namespace torc
