// SCRIPT, which manages the script cache.
#include "commands/call.h"
#include "commands/families.h"
#include "commands/help_reply.h"
#include "commands/node_view.h"
#include "commands/script/script_words.h"
#include "commands/scripts.h"

namespace torc {
namespace {
namespace scripting_cc {

void exists(Call& call) {
    call.reply.array(call.args.size() - 2);
    for (const std::string_view name : call.args.subspan(2))
        call.reply.integer(call.node.scripts().exists(name) ? 1 : 0);
}

void flush(Call& call) {
    if (call.args.size() > 3 || (call.args.size() == 3 && !is_flush_mode(call.args[2])))
        return call.reply.error("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
    call.node.scripts().flush(call);
}

void debug(Call& call) {
    if (word_is(call.args[2], "no")) return call.reply.ok();
    if (word_is(call.args[2], "yes") || word_is(call.args[2], "sync"))
        return call.reply.error("ERR Torc has no debugger for scripts");
    call.reply.error("ERR Use SCRIPT DEBUG YES/SYNC/NO");
}

void kill(Call& call) {
    kill_script(call, Scripts::Kind::script);
}

void load(Call& call) {
    call.node.scripts().load(call, call.args[2]);
}

void show(Call& call) {
    const auto source = call.node.scripts().source(call.args[2]);
    source ? call.reply.bulk(*source) : call.reply.error("NOSCRIPT No matching script.");
}

void help(Call& call) {
    constexpr std::string_view kLines[] = {
        "DEBUG (YES|SYNC|NO)",
        "    Only NO is accepted: Torc has no script debugger.",
        "EXISTS <sha1> [<sha1> ...]",
        "    Check for each script whether it is cached.",
        "FLUSH [ASYNC|SYNC]",
        "    Empty the script cache.",
        "KILL",
        "    Stop the running script, unless it has written data.",
        "LOAD <script>",
        "    Cache a script without running it, and return its SHA-1 for EVALSHA.",
        "SHOW <sha1>",
        "    Print the text of a cached script.",
    };
    reply_help(call, "SCRIPT", kLines);
}

constexpr CommandSpec kScript[] = {
    {"debug", 3, kNoScript, kSlowScripting, {}, debug},
    {"exists", -3, kNoScript, kSlowScripting, {}, exists},
    {"flush", -2, kNoScript, kSlowScripting, {}, flush},
    {"help", 2, kLoading | kStale, kSlowScripting, {}, help},
    {"kill", 2, kNoScript | kAllowBusy, kSlowScripting, {}, kill},
    {"load", 3, kNoScript | kStale, kSlowScripting, {}, load},
    {"show", 3, kNoScript | kStale, kSlowScripting, {}, show},
};

constexpr CommandSpec kCommands[] = {
    {"script", -2, 0, kCatSlow, {}, nullptr, kScript},
};

}  // namespace scripting_cc
}  // namespace

std::span<const CommandSpec> scripting_commands() {
    return scripting_cc::kCommands;
}

}  // namespace torc
