#include "sentinel/sentinel_session.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "base/text/ascii.h"
#include "base/text/glob.h"

namespace torc {
namespace {

template <class Matches>
const SentinelCommand* find_sentinel_command(const Matches& matches) {
    for (const auto table : {sentinel_connection_commands(), sentinel_cluster_commands()})
        if (const auto found = std::ranges::find_if(table, matches, &SentinelCommand::name);
            found != table.end())
            return &*found;
    return nullptr;
}

/// The error is a whole reply.
Result<const SentinelCommand*> sentinel_command_for(Args args) {
    std::string name = lower_case(args[0]);
    const bool has_subcommands = find_sentinel_command([&](std::string_view known) {
                                     return known.starts_with(name + "|");
                                 }) != nullptr;
    const bool names_subcommand = has_subcommands && args.size() > 1;
    if (names_subcommand) name += "|" + lower_case(args[1]);
    const SentinelCommand* const command =
        args[0].contains('|') ? nullptr
                              : find_sentinel_command([&](std::string_view known) { return known == name; });
    if (command == nullptr && names_subcommand)
        return fail(ErrorKind::invalid, fmt::format("ERR unknown subcommand '{}'", args[1].substr(0, 128)));
    if (command == nullptr && !has_subcommands)
        return fail(ErrorKind::invalid, fmt::format("ERR unknown command '{}': this is the Sentinel port",
                                                    args[0].substr(0, 128)));
    const auto count = static_cast<int>(args.size());
    if (command == nullptr || (command->arity > 0 ? count != command->arity : count < -command->arity))
        return fail(ErrorKind::invalid, fmt::format("ERR wrong number of arguments for '{}' command", name));
    return command;
}

}  // namespace

SentinelSession::SentinelSession(SentinelHost& host, SentinelClient client)
    : host_(host), client_(std::move(client)) {
    client_.is_authenticated = host_.password().empty();
}

void SentinelSession::receive(Buffer& input) {
    std::vector<std::string_view> args;
    while (!client_.is_closing && !input.empty()) {
        args.clear();
        const ParseLimits limits{kMaxRequestBytes, client_.is_authenticated};
        const ParseResult parsed = parser_.parse({input.data(), input.size()}, limits, args);
        if (parsed.status == ParseStatus::error) return close_with(parser_.error());
        if (parsed.status == ParseStatus::command) run(args);
        input.consume(parsed.consumed);
        if (parsed.status == ParseStatus::incomplete) {
            if (input.size() > kMaxRequestBytes) close_with("ERR Protocol error: the request is too large");
            return;
        }
    }
}

void SentinelSession::run(Args args) {
    // A web page can make a browser post to this port, with commands in the body.
    if (word_is(args[0], "post") || word_is(args[0], "host:"))
        return close_with("ERR this port doesn't speak HTTP");
    const Result<const SentinelCommand*> found = sentinel_command_for(args);
    if (!found) return reply_.error(found.error().message);
    const SentinelCommand& command = **found;
    if (!client_.is_authenticated && (command.flags & SentinelCommand::kBeforeAuth) == 0)
        return reply_.error("NOAUTH Authentication required.");
    if (client_.subscriptions() != 0 && !reply_.resp3() &&
        (command.flags & SentinelCommand::kWhileSubscribed) == 0)
        return reply_.error(
            fmt::format("ERR Can't execute '{}': only (P)SUBSCRIBE / (P)UNSUBSCRIBE / PING / QUIT are "
                        "allowed in this context",
                        command.name));
    SentinelCall call{host_, client_, args, reply_};
    command.run(call);
}

void SentinelSession::close_with(std::string_view error) {
    reply_.error(error);
    client_.is_closing = true;
}

void SentinelSession::publish(const SentinelEvent& event) {
    const auto push = [this](std::initializer_list<std::string_view> words) {
        reply_.push(words.size());
        for (const std::string_view word : words) reply_.bulk(word);
    };
    if (client_.channels.contains(event.channel)) push({"message", event.channel, event.message});
    for (const std::string& pattern : client_.patterns)
        if (glob_matches(pattern, event.channel)) push({"pmessage", pattern, event.channel, event.message});
}

}  // namespace torc
