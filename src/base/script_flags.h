// The flags that scripts declare: `#!lua flags=...` and redis.register_function{flags=...}.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace torc {

enum ScriptFlag : uint32_t {
    kScriptNoWrites = 1u << 0,
    kScriptAllowOom = 1u << 1,
    kScriptAllowStale = 1u << 2,
    kScriptNoCluster = 1u << 3,
    kScriptAllowCrossSlotKeys = 1u << 4,
    kScriptSaysNothing = 1u << 31,  // a script without that line: only its commands tell what it does
};

struct ScriptFlagName {
    std::string_view name;
    uint32_t flag;
};
inline constexpr ScriptFlagName kScriptFlagNames[] = {
    {"no-writes", kScriptNoWrites},
    {"allow-oom", kScriptAllowOom},
    {"allow-stale", kScriptAllowStale},
    {"no-cluster", kScriptNoCluster},
    {"allow-cross-slot-keys", kScriptAllowCrossSlotKeys},
};

constexpr std::optional<uint32_t> script_flag_named(std::string_view name) {
    for (const ScriptFlagName& known : kScriptFlagNames)
        if (known.name == name) return known.flag;
    return std::nullopt;
}

}  // namespace torc
