#include "commands/absent_commands.h"

#include <algorithm>

namespace torc {
namespace {

// clang-format off
constexpr std::string_view kAbsent[] = {
    "@array", "arcount", "ardel", "ardelrange", "arget", "argetrange", "argrep", "arinfo", "arinsert",
    "arlastitems", "arlen", "armget", "armset", "arnext", "arop", "arring", "arscan", "arseek", "arset",
    "cluster|migration", "cluster|slot-stats", "cluster|syncslots", "hotkeys", "increx", "pfdebug",
    "trimslots", "vadd", "vcard", "vdim", "vemb", "vgetattr", "vinfo", "vismember", "vlinks", "vrandmember",
    "vrange", "vrem", "vsetattr", "vsim", "xcfgset", "xidmprecord", "xnack",
};
// clang-format on

}  // namespace

bool only_redis_has(std::string_view name) {
    const std::string_view command = name.substr(0, name.find('|'));
    return std::ranges::any_of(kAbsent,
                               [&](std::string_view absent) { return absent == name || absent == command; });
}

}  // namespace torc
