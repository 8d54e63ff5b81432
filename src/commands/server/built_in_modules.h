// The modules of Redis whose commands Torc has built in. Clients look for these names in MODULE LIST and
// INFO.
#pragma once

#include <cstdint>
#include <string_view>

#include "commands/command.h"

namespace torc {

struct BuiltInModule {
    std::string_view name;
    int64_t version;    // of the module whose commands Torc follows: 80800 is 8.8.0
    uint64_t category;  // of its commands
};

inline constexpr BuiltInModule kBuiltInModules[] = {{"ReJSON", 80800, kCatJson}, {"bf", 80800, kCatBloom}};

/// 0 for any other name.
constexpr uint64_t category_of_module(std::string_view name) {
    for (const BuiltInModule& module : kBuiltInModules)
        if (module.name == name) return module.category;
    return 0;
}

}  // namespace torc
