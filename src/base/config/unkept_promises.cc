#include "base/config/unkept_promises.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/config/directive.h"
#include "base/text/split.h"

namespace torc {
namespace {
namespace unkept_promises_cc {

struct Promise {
    std::string_view directive;
    std::string_view word;       // of its value. Empty: any value but the default
    std::string_view only_with;  // a directive that must differ from its default too, or empty
    std::string_view why;
};

constexpr std::string_view kNoSafeStop =
    "a node hands its keys over and then stops, even if the cluster needs it. Remove that word";

constexpr Promise kPromises[] = {
    {"import-mode", "", "", "Torc would go on expiring and evicting keys. Remove it, and use torc import"},
    {"socket-mark-id", "", "", "Torc marks no sockets. Remove it, and filter by port"},
    {"propagation-error-behavior", "", "replicaof",
     "a Torc replica reports a change that it can't apply, and goes on. Set it to ignore"},
    {"replica-announced", "", "sentinel-port", "the Sentinel port announces all nodes. Set it to yes"},
    {"cluster-replica-no-failover", "yes", "cluster-enabled",
     "any node that holds a key may take it over. Set it to no"},
    {"cluster-allow-pubsubshard-when-down", "", "cluster-enabled",
     "a node that is cut off still serves its own subscribers. Set it to yes"},
    {"shutdown-on-sigint", "safe", "cluster-enabled", kNoSafeStop},
    {"shutdown-on-sigterm", "safe", "cluster-enabled", kNoSafeStop},
};

}  // namespace unkept_promises_cc
}  // namespace

std::optional<UnkeptPromise> find_unkept_promise(
    const Config& config, const std::vector<std::pair<std::string, std::string>>& changes) {
    const auto value_of = [&](std::string_view name) {
        const auto change = std::ranges::find(changes, name, &std::pair<std::string, std::string>::first);
        return change != changes.end() ? change->second : config.text(name);
    };
    const auto is_set = [&](std::string_view name) {
        return value_of(name) != find_directive(name)->default_text;
    };
    for (const auto& [directive, word, only_with, why] : unkept_promises_cc::kPromises) {
        const std::string value = value_of(directive);
        const bool is_made = word.empty() ? is_set(directive) : std::ranges::contains(words_in(value), word);
        if (!is_made || (!only_with.empty() && !is_set(only_with))) continue;
        return UnkeptPromise{directive, fmt::format("{} {} is not supported{}{}: {}", directive, value,
                                                    only_with.empty() ? "" : " with ", only_with, why)};
    }
    return std::nullopt;
}

}  // namespace torc
