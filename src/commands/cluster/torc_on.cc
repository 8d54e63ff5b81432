#include "commands/cluster/torc_on.h"

#include <fmt/format.h>

#include <algorithm>

#include "commands/cluster/clustered.h"
#include "commands/command_table.h"
#include "commands/families.h"

namespace torc {
namespace {

/// Lists the commands that TORC.ON runs, for its error reply.
std::string commands_for_named_node() {
    std::vector<std::string_view> names;
    for (const CommandSpec* spec : CommandTable::instance().all())
        if ((spec->flags & kRunsOnNamedNode) != 0) names.push_back(spec->name);
    std::ranges::sort(names);
    return fmt::format("{}", fmt::join(names, ", "));
}

/// This runs only on a single server, because a cluster routes the command before.
void on(Call& call, ClusterView&) {
    const auto prefix = parse_on(call.args);
    call.reply.error(prefix ? "ERR TORC.ON isn't allowed in a transaction or a script" : prefix.error());
}

constexpr CommandSpec kOnCommands[] = {
    with_secrets(
        on_cluster({"torc.on", -3, kNoScript | kNoMulti | kStale, kCatAdmin | kCatSlow, {}, clustered<on>},
                   Spread::named_node),
        Secrets::inner_command),
};

}  // namespace

std::expected<OnPrefix, std::string> parse_on(Args args) {
    const auto node = parse_node_name(args[1]);
    if (!node) return std::unexpected(fmt::format("ERR Unknown node {}", args[1]));
    OnPrefix prefix{*node, CommandTable::instance().find(args[2]), args.subspan(2)};
    if (prefix.command == nullptr || (prefix.command->flags & kRunsOnNamedNode) == 0)
        return std::unexpected(fmt::format("ERR TORC.ON runs one of {}, not '{}'", commands_for_named_node(),
                                           args[2].substr(0, 128)));
    if (!prefix.command->subcommands.empty() && prefix.words.size() > 1)
        prefix.command = CommandTable::find_subcommand(*prefix.command, prefix.words[1]);
    if (prefix.command == nullptr || !arity_fits(*prefix.command, prefix.words.size()))
        return std::unexpected(fmt::format("ERR unknown subcommand or wrong number of arguments for '{}'",
                                           args[2].substr(0, 128)));
    return prefix;
}

std::span<const CommandSpec> torc_on_commands() {
    return kOnCommands;
}

}  // namespace torc
