// Commands about the connection itself: who it is, which protocol and database it uses, and its end.
// CLIENT is in client.cc.
#include <fmt/format.h>

#include <optional>

#include "base/config/config.h"
#include "base/version.h"
#include "commands/acl/login.h"
#include "commands/acl/user_table.h"
#include "commands/call.h"
#include "commands/cluster/clustered.h"
#include "commands/cluster/shown_role.h"
#include "commands/connection/client_info.h"
#include "commands/connection/client_name.h"
#include "commands/connection/pubsub.h"
#include "commands/db_argument.h"
#include "commands/errors.h"
#include "commands/families.h"
#include "commands/node_view.h"
#include "commands/server/reply_field.h"
#include "commands/transactions.h"

namespace torc {
namespace {
namespace connection_cc {

constexpr std::string_view kServerName = "redis";  // what clients look for

bool authenticate(Call& call, std::string_view user, std::string_view password) {
    if (login_by_password(call.node, call.client, user, password, call.now_ms)) return true;
    return refuse_with(call, "WRONGPASS invalid username-password pair or user is disabled.");
}

void auth(Call& call) {
    if (call.args.size() > 3) return call.reply.error(errors::kSyntax);
    if (call.args.size() == 2 && call.node.users().find(kDefaultUser)->needs_no_password())
        return call.reply.error(
            "ERR AUTH <password> called without any password configured for the default user. Are you sure "
            "your configuration is correct?");
    const std::string_view user = call.args.size() == 3 ? call.args[1] : kDefaultUser;
    if (authenticate(call, user, call.args.back())) call.reply.ok();
}

struct Greeting {
    int64_t protocol = 0;  // 0: stay with the present one
    std::optional<std::string_view> user, password, name;
};

/// Null when it is malformed: the error has been replied.
std::optional<Greeting> parse_greeting(Call& call) {
    Greeting greeting;
    if (call.args.size() > 1) {
        const auto protocol = parse_integer(call.args[1]);
        if (!protocol) return call.refuse("ERR Protocol version is not an integer or out of range");
        if (*protocol < 2 || *protocol > 3) return call.refuse("NOPROTO unsupported protocol version");
        greeting.protocol = *protocol;
    }
    for (size_t i = 2; i < call.args.size(); ++i) {
        const size_t more = call.args.size() - i - 1;
        if (word_is(call.args[i], "auth") && more >= 2) {
            greeting.user = call.args[++i];
            greeting.password = call.args[++i];
        } else if (word_is(call.args[i], "setname") && more >= 1) {
            greeting.name = call.args[++i];
        } else {
            return call.refuse(fmt::format("ERR Syntax error in HELLO option '{}'", call.args[i]));
        }
    }
    return greeting;
}

void hello(Call& call) {
    const auto greeting = parse_greeting(call);
    if (!greeting) return;
    if (greeting->user && !authenticate(call, *greeting->user, *greeting->password)) return;
    if (!call.client.authenticated)
        return call.reply.error(
            "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> "
            "AUTH <user> <pass> option can be used to authenticate the client and select the RESP protocol "
            "version at the same time");
    if (greeting->name) {
        if (!client_name_is_valid(*greeting->name)) return call.reply.error(kBadClientName);
        set_client_text(call.client, &ClientState::name, *greeting->name);
    }
    if (greeting->protocol != 0) {
        call.client.protocol.store(static_cast<int>(greeting->protocol), std::memory_order_relaxed);
        call.reply.set_protocol(static_cast<int>(greeting->protocol));
    }

    ReplyWriter& reply = call.reply;
    const std::string zone = call.node.config().text("availability-zone");
    reply.map(zone.empty() ? 7 : 8);
    reply_field(reply, "server", kServerName);
    reply_field(reply, "version", kRedisVersion);
    reply_field(reply, "proto", reply.protocol());
    reply_field(reply, "id", call.client.id);
    reply_field(reply, "mode", reports_cluster_mode(call) ? "cluster" : "standalone");
    reply_field(reply, "role", shown_primary(call.node, call.client.port_view) ? "replica" : "master");
    reply.bulk("modules");
    reply.array(0);
    if (zone.empty()) return;
    reply_field(reply, "availability_zone", zone);
}

void ping(Call& call) {
    if (call.args.size() > 2) return call.reply.error("ERR wrong number of arguments for 'ping' command");
    const std::string_view text = call.args.size() == 2 ? call.args[1] : std::string_view();
    if (is_listening(call.client) && !call.reply.resp3()) {
        // What a RESP2 client reads among the messages looks like one.
        call.reply.array(2);
        call.reply.bulk("pong");
        call.reply.bulk(text);
    } else if (call.args.size() == 2) {
        call.reply.bulk(text);
    } else {
        call.reply.simple("PONG");
    }
}

void echo(Call& call) {
    call.reply.bulk(call.args[1]);
}

void select(Call& call) {
    const auto db = db_argument(call, call.args[1]);
    if (!db) return;
    call.client.db.store(*db, std::memory_order_relaxed);
    call.reply.ok();
}

void quit(Call& call) {
    call.client.close_after_reply = true;
    call.reply.ok();
}

/// As if the connection had just been made, but for its id, its age and what its library calls itself.
void reset(Call& call) {
    ClientState& client = call.client;
    end_transaction(call.node.transactions(), client);
    leave_all_channels(call);
    call.node.tracking().end(client);
    client.monitor = false;
    client.no_evict = false;
    client.no_touch = false;
    client.readonly = false;
    client.reply_mode = ReplyMode::on;
    client.db.store(0, std::memory_order_relaxed);
    client.protocol.store(2, std::memory_order_relaxed);
    call.reply.set_protocol(2);
    set_client_text(client, &ClientState::name, "");
    set_client_text(client, &ClientState::user, kDefaultUser);
    client.access_generation = 0;
    call.node.users().greet(client);
    call.reply.simple("RESET");
}

constexpr uint64_t kAnyTime = kNoScript | kLoading | kStale | kFast | kNoAuth | kAllowBusy;
constexpr uint64_t kFastConnection = kCatFast | kCatConnection;

constexpr CommandSpec kCommands[] = {
    with_secrets({"auth", -2, kAnyTime | kChangesConnection, kFastConnection, {}, auth}, Secrets::all),
    {"echo", 2, kLoading | kStale | kFast, kFastConnection, {}, echo},
    with_secrets({"hello", -1, kAnyTime | kChangesConnection, kFastConnection, {}, hello}, Secrets::user_and_password),
    {"ping", -1, kFast | kWhileListening | kHealthCheck, kFastConnection, {}, ping},
    {"quit", -1, kAnyTime | kControl | kWhileListening, kFastConnection, {}, quit},
    {"reset", 1, kAnyTime | kControl | kWhileListening | kEndsMonitor, kFastConnection, {}, reset},
    // In a transaction the commands behind it look at another database than the one it began in.
    {"select", 2, kLoading | kStale | kFast | kOtherDb | kMonitorAfter, kFastConnection, {}, select},
};

}  // namespace connection_cc
}  // namespace

std::span<const CommandSpec> connection_commands() {
    return connection_cc::kCommands;
}

}  // namespace torc
