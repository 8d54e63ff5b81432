// FUNCTION and FCALL.
#include <algorithm>

#include "base/config/config.h"
#include "base/script_flags.h"
#include "base/text/glob.h"
#include "commands/call.h"
#include "commands/effects/replica_feed.h"
#include "commands/families.h"
#include "commands/functions.h"
#include "commands/help_reply.h"
#include "commands/node_view.h"
#include "commands/script/script_words.h"
#include "commands/scripts.h"
#include "commands/server/reply_field.h"
#include "rdb/function_payload.h"

namespace torc {
namespace {
namespace function_cc {

using Library = Functions::Library;

void fcall_with(Call& call, bool read_only) {
    Functions::Request request{.name = call.args[1], .read_only = read_only};
    call.node.functions().load_pending();
    // As in Redis, which looks for the function first.
    if (!call.node.functions().knows(request.name)) return call.reply.error("ERR Function not found");
    if (split_words(call, request.keys, request.arguments, "ERR Bad number of keys provided"))
        call.node.functions().call(call, request);
}

void fcall(Call& call) {
    fcall_with(call, false);
}
void fcall_ro(Call& call) {
    fcall_with(call, true);
}

void remove(Call& call) {
    reply_result(call, call.node.functions().remove(call.args[2]));
}

void dump(Call& call) {
    const Functions::Libraries libraries = call.node.functions().libraries();
    std::vector<std::string_view> sources;
    for (const auto& library : libraries) sources.emplace_back(library->code);
    call.reply.bulk(dump_functions(sources, call.node.config().text("rdbcompression") != "no"));
}

void flush(Call& call) {
    if (call.args.size() > 3) return reply_too_many_words(call, "FUNCTION");
    if (call.args.size() == 3 && !is_flush_mode(call.args[2]))
        return call.reply.error("ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
    reply_result(call, call.node.functions().remove_all());
}

void kill(Call& call) {
    kill_script(call, Scripts::Kind::function);
}

void reply_function(Call& call, const Functions::Function& function) {
    call.reply.map(3);
    reply_field(call.reply, "name", function.name);
    call.reply.bulk("description");
    function.description ? call.reply.bulk(*function.description) : call.reply.null();
    call.reply.bulk("flags");
    const auto has = [&](const ScriptFlagName& known) { return (function.flags & known.flag) != 0; };
    call.reply.set(static_cast<size_t>(std::ranges::count_if(kScriptFlagNames, has)));
    for (const ScriptFlagName& known : kScriptFlagNames)
        if (has(known)) call.reply.simple(known.name);
}

void reply_library(Call& call, const Library& library, bool with_code) {
    call.reply.map(with_code ? 4 : 3);
    reply_field(call.reply, "library_name", library.name);
    reply_field(call.reply, "engine", "LUA");
    call.reply.bulk("functions");
    call.reply.array(library.functions.size());
    for (const Functions::Function& function : library.functions) reply_function(call, function);
    if (!with_code) return;
    reply_field(call.reply, "library_code", library.code);
}

void list(Call& call) {
    bool with_code = false;
    std::optional<std::string_view> pattern;
    for (size_t i = 2; i < call.args.size(); ++i) {
        const std::string_view word = call.args[i];
        if (!with_code && word_is(word, "withcode")) {
            with_code = true;
        } else if (!pattern && word_is(word, "libraryname")) {
            if (++i == call.args.size()) return call.reply.error("ERR library name argument was not given");
            pattern = call.args[i];
        } else {
            return call.reply.error(fmt::format("ERR Unknown argument {}", word));
        }
    }
    Functions::Libraries libraries = call.node.functions().libraries();
    if (pattern)
        std::erase_if(libraries,
                      [&](const auto& library) { return !glob_matches(*pattern, library->name, true); });
    call.reply.array(libraries.size());
    for (const auto& library : libraries) reply_library(call, *library, with_code);
}

void load(Call& call) {
    const std::span<const std::string_view> options = call.args.subspan(2, call.args.size() - 3);
    bool replace = false;
    for (const std::string_view option : options) {
        if (!word_is(option, "replace"))
            return call.reply.error(fmt::format("ERR Unknown option given: {}", option));
        replace = true;
    }
    const Result<std::string> name = call.node.functions().load(call.args.back(), replace);
    name ? call.reply.bulk(*name) : call.reply.error(name.error().message);
}

void restore(Call& call) {
    if (call.args.size() > 4) return reply_too_many_words(call, "FUNCTION");
    auto policy = Functions::Restore::append;
    if (call.args.size() == 4) {
        if (word_is(call.args[3], "replace"))
            policy = Functions::Restore::replace;
        else if (word_is(call.args[3], "flush"))
            policy = Functions::Restore::flush;
        else if (!word_is(call.args[3], "append"))
            return call.reply.error(
                "ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.");
    }
    const auto sources = read_functions(call.args[2]);
    if (!sources) return call.reply.error(sources.error().message);
    reply_result(call, call.node.functions().restore(*sources, policy));
}

void reply_running(Call& call, const Scripts::Running& running) {
    call.reply.map(3);
    reply_field(call.reply, "name", running.name);
    call.reply.bulk("command");
    call.reply.array(running.command.size());
    for (const std::string& word : running.command) call.reply.bulk(word);
    reply_field(call.reply, "duration_ms", running.duration_ms);
}

void stats(Call& call) {
    const auto running = call.node.scripts().running();
    if (running && running->kind == Scripts::Kind::script) return call.reply.error(busy_error(running->kind));
    const Functions::Libraries libraries = call.node.functions().libraries();
    size_t functions = 0;
    for (const auto& library : libraries) functions += library->functions.size();
    call.reply.map(2);
    call.reply.bulk("running_script");
    running ? reply_running(call, *running) : call.reply.null();
    call.reply.bulk("engines");
    call.reply.map(1);
    call.reply.bulk("LUA");
    call.reply.map(2);
    reply_field(call.reply, "libraries_count", libraries.size());
    reply_field(call.reply, "functions_count", functions);
}

void help(Call& call) {
    constexpr std::string_view kLines[] = {
        "DELETE <library-name>",
        "    Drop a library.",
        "DUMP",
        "    Serialize all libraries as a payload for RESTORE.",
        "FLUSH [ASYNC|SYNC]",
        "    Drop all libraries.",
        "KILL",
        "    Stop the running function, unless it has written data.",
        "LIST [LIBRARYNAME <pattern>] [WITHCODE]",
        "    List the libraries, their functions and, optionally, their code.",
        "LOAD [REPLACE] <function-code>",
        "    Load a library; REPLACE overwrites a library of the same name.",
        "RESTORE <payload> [FLUSH|APPEND|REPLACE]",
        "    Load a DUMP payload. An existing library of the same name is an error (APPEND) or is",
        "    replaced (REPLACE); FLUSH drops all others.",
        "STATS",
        "    Show the running function, and how many functions are loaded.",
    };
    reply_help(call, "FUNCTION", kLines);
}

void replicate_function(ReplicaFeed& feed) {
    feed.send_with_rest({"FUNCTION", feed.ran().spec.name}, 2);
}

constexpr KeySpec kFcall[] = {keys_of_script(kKeyRW | kKeyAccess | kKeyUpdate, kWriteNotes)};
constexpr KeySpec kFcallRo[] = {keys_of_script(kKeyRO | kKeyAccess, kReadNotes)};

constexpr uint64_t kChanges = kNoScript | kWrite | kRunsCommands;
constexpr uint64_t kWriteScripting = kCatWrite | kSlowScripting;

constexpr CommandSpec kFunction[] = {
    always_replicated({"delete", 3, kChanges, kWriteScripting, {}, remove}, replicate_function),
    {"dump", 2, kNoScript, kSlowScripting, {}, dump},
    always_replicated({"flush", -2, kChanges, kWriteScripting, {}, flush}, replicate_function),
    {"help", 2, kLoading | kStale, kSlowScripting, {}, help},
    {"kill", 2, kNoScript | kAllowBusy, kSlowScripting, {}, kill},
    {"list", -2, kNoScript, kSlowScripting, {}, list},
    always_replicated({"load", -3, kChanges | kDenyOom, kWriteScripting, {}, load}, replicate_function),
    always_replicated({"restore", -3, kChanges | kDenyOom, kWriteScripting, {}, restore}, replicate_function),
    {"stats", 2, kNoScript | kAllowBusy, kSlowScripting, {}, stats},
};

constexpr CommandSpec kCommands[] = {
    {"fcall", -3, kRunsScript, kSlowScripting, kFcall, fcall},
    {"fcall_ro", -3, kRunsScript | kReadonly, kSlowScripting, kFcallRo, fcall_ro},
    {"function", -2, 0, kCatSlow, {}, nullptr, kFunction},
};

}  // namespace function_cc
}  // namespace

std::span<const CommandSpec> function_commands() {
    return function_cc::kCommands;
}

}  // namespace torc
