#include "commands/absent_commands.h"

#include <algorithm>

#include "commands/command_table.h"

namespace torc {
namespace {

// clang-format off
constexpr std::string_view kAbsent[] = {
    "@array", "@cms", "@cuckoo", "@tdigest", "@timeseries", "@topk",
    "cluster|migration", "cluster|syncslots", "pfdebug", "trimslots",
};
constexpr std::string_view kArrayCommands[] = {
    "arcount", "ardel", "ardelrange", "arget", "argetrange", "argrep", "arinfo", "arinsert", "arlastitems",
    "arlen", "armget", "armset", "arnext", "arop", "arring", "arscan", "arseek", "arset",
};
constexpr std::string_view kVectorSetCommands[] = {
    "vadd", "vcard", "vdim", "vemb", "vgetattr", "vinfo", "vismember", "vlinks", "vrandmember", "vrange", "vrem",
    "vsetattr", "vsim",
};
// clang-format on

struct AbsentModule {
    std::string_view prefix, feature;
};
constexpr AbsentModule kAbsentModules[] = {
    {"ft.", "this part of search"}, {"_ft.", "this part of search"}, {"ts.", "time series"},
    {"cf.", "cuckoo filters"},      {"topk.", "top-k lists"},        {"cms.", "count-min sketches"},
    {"tdigest.", "t-digests"},
};

}  // namespace

std::string_view absent_feature(std::string_view command) {
    if (std::ranges::count(kArrayCommands, command) != 0) return "arrays";
    if (std::ranges::count(kVectorSetCommands, command) != 0) return "vector sets";
    for (const AbsentModule& absent : kAbsentModules)
        if (command.starts_with(absent.prefix) && CommandTable::instance().find(command) == nullptr)
            return absent.feature;
    return {};
}

bool only_redis_has(std::string_view name) {
    const std::string_view command = name.substr(0, name.find('|'));
    return !absent_feature(command).empty() || std::ranges::any_of(kAbsent, [&](std::string_view absent) {
        return absent == name || absent == command;
    });
}

}  // namespace torc
