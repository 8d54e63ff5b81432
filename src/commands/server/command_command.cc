// COMMAND: the command table, told to clients. Drivers route by the key positions, redis-cli completes by the
// documents.
#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "base/text/glob.h"
#include "commands/call.h"
#include "commands/command_table.h"
#include "commands/docs/command_docs.h"
#include "commands/errors.h"
#include "commands/families.h"
#include "commands/help_reply.h"
#include "commands/server/built_in_modules.h"
#include "commands/server/command_info.h"

namespace torc {
namespace {
namespace command_command_cc {

/// A row with its full name: "get", "config|set".
struct NamedSpec {
    const CommandSpec* spec = nullptr;
    std::string name;
};

/// By full name; spec is null when there's none.
NamedSpec find_by_full_name(std::string_view name) {
    const size_t bar = name.find('|');
    const CommandSpec* spec = CommandTable::instance().find(name.substr(0, bar));
    if (spec == nullptr) return {};
    if (bar == std::string_view::npos) return {spec, std::string(spec->name)};
    const CommandSpec* sub = CommandTable::find_subcommand(*spec, name.substr(bar + 1));
    if (sub == nullptr) return {};
    return {sub, fmt::format("{}|{}", spec->name, sub->name)};
}

void info_of_all(Call& call) {
    const auto& all = CommandTable::instance().all();
    call.reply.array(all.size());
    for (const CommandSpec* spec : all) reply_command_info(call.reply, *spec, spec->name);
}

void info(Call& call) {
    if (call.args.size() == 2) return info_of_all(call);
    call.reply.array(call.args.size() - 2);
    for (const std::string_view name : call.args.subspan(2)) {
        const NamedSpec found = find_by_full_name(name);
        if (found.spec == nullptr)
            call.reply.null();
        else
            reply_command_info(call.reply, *found.spec, found.name);
    }
}

void docs(Call& call) {
    if (call.args.size() == 2) {
        const auto& all = CommandTable::instance().all();
        call.reply.map(all.size());
        for (const CommandSpec* spec : all) {
            call.reply.bulk(spec->name);
            reply_command_docs(call.reply, *spec, spec->name);
        }
        return;
    }
    const size_t mark = call.reply.begin_deferred();
    size_t found_count = 0;
    for (const std::string_view name : call.args.subspan(2)) {
        const NamedSpec found = find_by_full_name(name);
        if (found.spec == nullptr) continue;
        call.reply.bulk(found.name);
        reply_command_docs(call.reply, *found.spec, found.name);
        ++found_count;
    }
    call.reply.end_deferred_map(mark, found_count);
}

void count(Call& call) {
    call.reply.integer(static_cast<int64_t>(CommandTable::instance().all().size()));
}

void list(Call& call) {
    if (call.args.size() == 2)
        return reply_command_names(call.reply, [](const CommandSpec&, std::string_view) { return true; });
    if (call.args.size() != 5 || !word_is(call.args[2], "filterby")) return call.reply.error(errors::kSyntax);
    const std::string_view what = call.args[4];
    if (word_is(call.args[3], "module")) return reply_command_names_in(call.reply, category_of_module(what));
    if (word_is(call.args[3], "aclcat")) return reply_command_names_in(call.reply, category_by_name(what));
    if (word_is(call.args[3], "pattern"))
        return reply_command_names(call.reply, [what](const CommandSpec&, std::string_view name) {
            return glob_matches(what, name, /*ignore_case=*/true);
        });
    call.reply.error(errors::kSyntax);
}

/// The keys of the call that the arguments from the third on spell; absent when an error was replied.
std::optional<std::vector<KeyPosition>> keys_of_call(Call& call) {
    const Args args = call.args.subspan(2);
    const CommandSpec* const spec = CommandTable::instance().row_for(args);
    if (spec == nullptr) return call.refuse("ERR Invalid command specified");
    if (spec->keys.empty()) return call.refuse("ERR The command has no key arguments");
    if (!arity_fits(*spec, args.size()))
        return call.refuse("ERR Invalid number of arguments specified for command");
    std::vector<KeyPosition> keys;
    if (!find_keys(*spec, args, keys)) {
        if ((spec->flags & kNoMandatoryKeys) != 0) return std::vector<KeyPosition>{};
        return call.refuse("ERR Invalid arguments specified for command");
    }
    return keys;
}

void getkeys(Call& call) {
    const auto keys = keys_of_call(call);
    if (!keys) return;
    call.reply.array(keys->size());
    for (const KeyPosition& key : *keys) call.reply.bulk(call.args[2 + static_cast<size_t>(key.index)]);
}

void getkeysandflags(Call& call) {
    const auto keys = keys_of_call(call);
    if (!keys) return;
    call.reply.array(keys->size());
    for (const KeyPosition& key : *keys) {
        call.reply.array(2);
        call.reply.bulk(call.args[2 + static_cast<size_t>(key.index)]);
        reply_key_flags(call.reply, key.flags);
    }
}

void help(Call& call) {
    constexpr std::string_view kLines[] = {
        "(no subcommand)",
        "    Show the properties of all commands.",
        "COUNT",
        "    Show how many commands there are.",
        "DOCS [<command-name> ...]",
        "    Show what commands are for and the arguments that they take.",
        "GETKEYS <full-command>",
        "    Extract the keys from a full command.",
        "GETKEYSANDFLAGS <full-command>",
        "    Extract the keys from a full command, with the kind of access to each.",
        "INFO [<command-name> ...]",
        "    Show the properties of these commands, or of all.",
        "LIST [FILTERBY (MODULE <name> | ACLCAT <category> | PATTERN <glob>)]",
        "    List the names of commands.",
    };
    reply_help(call, "COMMAND", kLines);
}

constexpr uint64_t kAlways = kLoading | kStale;
constexpr uint64_t kConnectionSlow = kCatSlow | kCatConnection;

constexpr CommandSpec kSubcommands[] = {
    {"count", 2, kAlways, kConnectionSlow, {}, count},
    {"docs", -2, kAlways, kConnectionSlow, {}, docs},
    with_secrets({"getkeys", -3, kAlways, kConnectionSlow, {}, getkeys}, Secrets::inner_command),
    with_secrets({"getkeysandflags", -3, kAlways, kConnectionSlow, {}, getkeysandflags},
                 Secrets::inner_command),
    {"help", 2, kAlways, kConnectionSlow, {}, help},
    {"info", -2, kAlways, kConnectionSlow, {}, info},
    {"list", -2, kAlways, kConnectionSlow, {}, list},
};

constexpr CommandSpec kCommands[] = {
    {"command", -1, kAlways, kConnectionSlow, {}, info_of_all, kSubcommands},
};

}  // namespace command_command_cc
}  // namespace

std::span<const CommandSpec> command_commands() {
    return command_command_cc::kCommands;
}

}  // namespace torc
