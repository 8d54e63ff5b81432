// The commands that concern a Sentinel connection itself: handshake, names and subscriptions.
#include <fmt/format.h>

#include <optional>
#include <vector>

#include "base/secret.h"
#include "base/text/ascii.h"
#include "base/version.h"
#include "commands/connection/client_name.h"
#include "sentinel/sentinel_call.h"

namespace torc {
namespace {
namespace connection_commands_cc {

/// A Sentinel has about 40 channels, with short names. The bounds keep a connection small.
constexpr size_t kMaxSubscriptions = 128, kLongestChannel = 256;

/// Returns false after it has replied with the error.
bool log_in(SentinelCall& call, std::string_view user, std::string_view guess) {
    const std::string password = call.host.password();
    if (user != "default" || (!password.empty() && !secrets_equal(password, guess))) {
        call.reply.error("WRONGPASS invalid username-password pair or user is disabled.");
        return false;
    }
    call.client.is_authenticated = true;
    return true;
}

void auth(SentinelCall& call) {
    if (call.args.size() > 3) return call.reply.error("ERR syntax error");
    // ioredis recognizes this text, and carries on.
    if (call.args.size() == 2 && call.host.password().empty())
        return call.reply.error(
            "ERR AUTH <password> called without any password configured for the default user. Are you sure "
            "your configuration is correct?");
    if (log_in(call, call.args.size() == 3 ? call.args[1] : "default", call.args.back())) call.reply.ok();
}

void write_greeting(SentinelCall& call) {
    ReplyWriter& reply = call.reply;
    reply.map(6);
    for (const std::string_view word : {"server", "redis", "version", kRedisVersion, "proto"})
        reply.bulk(word);
    reply.integer(reply.protocol());
    reply.bulk("id");
    reply.integer(static_cast<int64_t>(call.client.id));
    for (const std::string_view word : {"mode", "sentinel", "modules"}) reply.bulk(word);
    reply.array(0);
}

void hello(SentinelCall& call) {
    const Args args = call.args;
    if (args.size() > 1 && args[1] != "2" && args[1] != "3")
        return call.reply.error("NOPROTO unsupported protocol version");
    Args login;
    std::optional<std::string_view> name;
    for (size_t i = 2; i < args.size(); ++i) {
        if (word_is(args[i], "auth") && i + 2 < args.size()) {
            login = args.subspan(i + 1, 2);
            i += 2;
        } else if (word_is(args[i], "setname") && i + 1 < args.size()) {
            name = args[++i];
        } else {
            return call.reply.error(
                fmt::format("ERR Syntax error in HELLO option '{}'", args[i].substr(0, 128)));
        }
    }
    if (name && !client_name_is_valid(*name)) return call.reply.error(kBadClientName);
    if (!login.empty() && !log_in(call, login[0], login[1])) return;
    if (!call.client.is_authenticated)
        return call.reply.error("NOAUTH Authenticate first, or use HELLO <proto> AUTH <user> <password>");
    if (name) call.client.name = *name;
    if (args.size() > 1) call.reply.set_protocol(args[1] == "3" ? 3 : 2);
    write_greeting(call);
}

void ping(SentinelCall& call) {
    if (call.args.size() > 2) return call.reply.error("ERR wrong number of arguments for 'ping' command");
    if (call.client.subscriptions() != 0 && !call.reply.resp3()) {
        call.reply.array(2);
        call.reply.bulk("pong");
        call.reply.bulk(call.args.size() == 2 ? call.args[1] : "");
    } else if (call.args.size() == 2) {
        call.reply.bulk(call.args[1]);
    } else {
        call.reply.simple("PONG");
    }
}

void quit(SentinelCall& call) {
    call.client.is_closing = true;
    call.reply.ok();
}

void set_name(SentinelCall& call) {
    if (!client_name_is_valid(call.args[2])) return call.reply.error(kBadClientName);
    call.client.name = call.args[2];
    call.reply.ok();
}

void get_name(SentinelCall& call) {
    if (call.client.name.empty()) return call.reply.null();
    call.reply.bulk(call.client.name);
}

void client_id(SentinelCall& call) {
    call.reply.integer(static_cast<int64_t>(call.client.id));
}

/// Libraries send it when they connect. Nothing shows the values, since this port has no CLIENT LIST.
void set_info(SentinelCall& call) {
    if (!word_is(call.args[2], "lib-name") && !word_is(call.args[2], "lib-ver"))
        return call.reply.error(fmt::format("ERR Unrecognized option '{}'", call.args[2].substr(0, 128)));
    call.reply.ok();
}

using Names = std::set<std::string, std::less<>> SentinelClient::*;

void confirm(SentinelCall& call, std::optional<std::string_view> name) {
    call.reply.push(3);
    call.reply.bulk(lower_case(call.args[0]));
    if (name)
        call.reply.bulk(*name);
    else
        call.reply.null();
    call.reply.integer(static_cast<int64_t>(call.client.subscriptions()));
}

template <Names kNames>
void subscribe(SentinelCall& call) {
    const Args names = call.args.subspan(1);
    size_t total = call.client.subscriptions();
    for (const std::string_view name : names) total += (call.client.*kNames).contains(name) ? 0 : 1;
    if (total > kMaxSubscriptions ||
        std::ranges::any_of(names, [](std::string_view name) { return name.size() > kLongestChannel; }))
        return call.reply.error(
            fmt::format("ERR a Sentinel connection may have {} subscriptions of {} bytes each",
                        kMaxSubscriptions, kLongestChannel));
    for (const std::string_view name : names) {
        (call.client.*kNames).emplace(name);
        confirm(call, name);
    }
}

template <Names kNames>
void unsubscribe(SentinelCall& call) {
    auto& subscribed = call.client.*kNames;
    std::vector<std::string> names(call.args.begin() + 1, call.args.end());
    if (names.empty()) names.assign(subscribed.begin(), subscribed.end());
    if (names.empty()) confirm(call, std::nullopt);
    for (const std::string& name : names) {
        subscribed.erase(name);
        confirm(call, name);
    }
}

constexpr uint8_t kEarly = SentinelCommand::kBeforeAuth, kSubscribed = SentinelCommand::kWhileSubscribed;

constexpr SentinelCommand kCommands[] = {
    {"auth", -2, auth, kEarly},
    {"client|getname", 2, get_name},
    {"client|id", 2, client_id},
    {"client|setinfo", 4, set_info},
    {"client|setname", 3, set_name},
    {"hello", -1, hello, kEarly},
    {"ping", -1, ping, kSubscribed},
    {"psubscribe", -2, subscribe<&SentinelClient::patterns>, kSubscribed},
    {"punsubscribe", -1, unsubscribe<&SentinelClient::patterns>, kSubscribed},
    {"quit", -1, quit, kEarly | kSubscribed},
    {"subscribe", -2, subscribe<&SentinelClient::channels>, kSubscribed},
    {"unsubscribe", -1, unsubscribe<&SentinelClient::channels>, kSubscribed},
};

}  // namespace connection_commands_cc
}  // namespace

std::span<const SentinelCommand> sentinel_connection_commands() {
    return connection_commands_cc::kCommands;
}

}  // namespace torc
