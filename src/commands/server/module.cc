// MODULE on a server that loads none. It lists the modules of Redis whose commands are built in.
#include "commands/call.h"
#include "commands/families.h"
#include "commands/help_reply.h"
#include "commands/server/built_in_modules.h"

namespace torc {
namespace {
namespace module_cc {

void list(Call& call) {
    call.reply.array(std::size(kBuiltInModules));
    for (const BuiltInModule& module : kBuiltInModules) {
        call.reply.map(4);
        for (const std::string_view word : {std::string_view("name"), module.name, std::string_view("ver")})
            call.reply.bulk(word);
        call.reply.integer(module.version);
        for (const std::string_view word : {"path", "", "args"}) call.reply.bulk(word);
        call.reply.array(0);
    }
}

/// LOAD, LOADEX and UNLOAD.
void refuse(Call& call) {
    call.reply.error("ERR Torc loads no modules");
}

void help(Call& call) {
    constexpr std::string_view kLines[] = {
        "LIST",
        "    List the modules of Redis whose commands are built in.",
        "LOAD <path> [<arg> ...]",
        "    Refused: Torc loads no modules.",
        "LOADEX <path> [CONFIG <name> <value> ...] [ARGS <arg> ...]",
        "    Refused: Torc loads no modules.",
        "UNLOAD <name>",
        "    Refused: Torc loads no modules.",
    };
    reply_help(call, "MODULE", kLines);
}

constexpr uint64_t kLoads = kAdmin | kNoScript | kNoAsyncLoading | kProtected;

constexpr CommandSpec kSubcommands[] = {
    {"help", 2, kLoading | kStale, kCatSlow, {}, help}, {"list", 2, kAdmin | kNoScript, kAdminSlow, {}, list},
    {"load", -3, kLoads, kAdminSlow, {}, refuse},       {"loadex", -3, kLoads, kAdminSlow, {}, refuse},
    {"unload", 3, kLoads, kAdminSlow, {}, refuse},
};

constexpr CommandSpec kCommands[] = {
    {"module", -2, 0, kCatSlow, {}, nullptr, kSubcommands},
};

}  // namespace module_cc
}  // namespace

std::span<const CommandSpec> module_commands() {
    return module_cc::kCommands;
}

}  // namespace torc
