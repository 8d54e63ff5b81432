// CLIENT: what a connection says about itself and how it wants to be served; the rows of all subcommands.
// Those that concern other connections are in client_others.cc.
#include <fmt/format.h>

#include "commands/call.h"
#include "commands/connection/client_name.h"
#include "commands/connection/client_others.h"
#include "commands/connection/client_tracking.h"
#include "commands/errors.h"
#include "commands/families.h"
#include "commands/help_reply.h"

namespace torc {
namespace {
namespace client_cc {

void id(Call& call) {
    call.reply.integer(static_cast<int64_t>(call.client.id));
}

void getname(Call& call) {
    const std::string& name = call.client.name;  // only this thread writes it
    if (name.empty())
        call.reply.null();
    else
        call.reply.bulk(name);
}

void setname(Call& call) {
    if (!client_name_is_valid(call.args[2])) return call.reply.error(kBadClientName);
    set_client_text(call.client, &ClientState::name, call.args[2]);
    call.reply.ok();
}

void setinfo(Call& call) {
    const std::string_view attribute = call.args[2];
    const bool is_name = word_is(attribute, "lib-name");
    if (!is_name && !word_is(attribute, "lib-ver"))
        return call.reply.error(fmt::format("ERR Unrecognized option '{}'", attribute));
    if (!client_name_is_valid(call.args[3]))
        return call.reply.error(
            fmt::format("ERR {} cannot contain spaces, newlines or special characters.", attribute));
    set_client_text(call.client, is_name ? &ClientState::library_name : &ClientState::library_version,
                    call.args[3]);
    call.reply.ok();
}

void set_switch(Call& call, std::atomic<bool>& flag) {
    const bool on = word_is(call.args[2], "on");
    if (!on && !word_is(call.args[2], "off")) return call.reply.error(errors::kSyntax);
    flag.store(on, std::memory_order_relaxed);
    call.reply.ok();
}

void no_evict(Call& call) {
    set_switch(call, call.client.no_evict);
}
void no_touch(Call& call) {
    set_switch(call, call.client.no_touch);
}

/// OFF and SKIP have no reply themselves; the dispatcher drops those of what comes after.
void reply_mode(Call& call) {
    const std::string_view mode = call.args[2];
    if (word_is(mode, "on")) {
        call.client.reply_mode = ReplyMode::on;
        call.reply.ok();
    } else if (word_is(mode, "off")) {
        call.client.reply_mode = ReplyMode::off;
    } else if (word_is(mode, "skip")) {
        if (call.client.reply_mode != ReplyMode::off) call.client.reply_mode = ReplyMode::skip_next;
    } else {
        call.reply.error(errors::kSyntax);
    }
}

constexpr std::string_view kHelp[] = {
    "CACHING (YES|NO)",
    "    Choose whether the next command's keys are tracked, under OPTIN and OPTOUT.",
    "CAPA <capability> [<capability> ...]",
    "    Accepted for clients of Valkey. No capability changes what Torc replies.",
    "GETNAME",
    "    Show the name that SETNAME gave this connection.",
    "GETREDIR",
    "    Show the id of the connection that gets this one's invalidations; 0: itself, -1: tracking is off.",
    "ID",
    "    Show this connection's id; later connections have higher ids.",
    "INFO",
    "    Show this connection as a line of CLIENT LIST.",
    "KILL <ip:port>",
    "    Close the connection that comes from this address.",
    "KILL <option> <value> [<option> <value> [...]]",
    "    Close all connections that match every option. All but the last three can be negated, as in NOT-ID:",
    "    * ADDR (<ip:port>|<unixsocket>:0)",
    "    * CAPA r: has sent CLIENT CAPA REDIRECT",
    "    * DB <number>",
    "    * FLAGS <letters>: has all of them in the field flags",
    "    * ID <client-id> [<client-id> ...]",
    "    * IP <ip>",
    "    * LADDR (<ip:port>|<unixsocket>:0)",
    "    * (NAME|LIB-NAME|LIB-VER) <text>",
    "    * TYPE (NORMAL|MASTER|REPLICA|PUBSUB)",
    "    * USER <username>",
    "    * IDLE <seconds>: silent for at least this long",
    "    * MAXAGE <seconds>: connected for at least this long",
    "    * SKIPME (YES|NO): spare the calling connection (the default)",
    "LIST [<option> <value> [...]]",
    "    List the connections, one per line. The options are those of KILL, but SKIPME defaults to NO.",
    "NO-EVICT (ON|OFF)",
    "    Exempt this connection from being closed at maxmemory-clients.",
    "NO-TOUCH (ON|OFF)",
    "    Use keys without making them look recently used.",
    "PAUSE <timeout> [WRITE|ALL]",
    "    Suspend all commands, or only writes, for <timeout> milliseconds.",
    "REPLY (ON|OFF|SKIP)",
    "    Choose which replies this connection gets: all, none, or all but the next.",
    "SETINFO (LIB-NAME|LIB-VER) <value>",
    "    Record the name or version of this connection's client library.",
    "SETNAME <name>",
    "    Give this connection a name.",
    "TRACKING (ON|OFF) [REDIRECT <id>] [BCAST] [PREFIX <prefix> [...]] [OPTIN] [OPTOUT] [NOLOOP]",
    "    Notify this connection of changes to keys that it has read, or to all keys with a prefix.",
    "TRACKINGINFO",
    "    Show this connection's tracking settings.",
    "UNBLOCK <clientid> [TIMEOUT|ERROR]",
    "    Wake a connection that waits in a blocking command.",
    "UNPAUSE",
    "    End a CLIENT PAUSE.",
};

void capa(Call& call) {
    for (const std::string_view word : call.args.subspan(2))
        if (word_is(word, "redirect")) call.client.takes_redirects = true;
    call.reply.ok();
}

void help(Call& call) {
    reply_help(call, "CLIENT", kHelp);
}

constexpr uint64_t kAnyTime = kNoScript | kLoading | kStale | kKeepsCaching;
constexpr uint64_t kOwn = kCatSlow | kCatConnection;
constexpr uint64_t kOthers = kCatAdmin | kCatSlow | kCatDangerous | kCatConnection;

constexpr CommandSpec kSubcommands[] = {
    {"caching", 3, kAnyTime | kChangesConnection, kOwn, {}, client_caching},
    {"capa", -3, kAnyTime | kAllowBusy, kOwn, {}, capa},
    {"getname", 2, kAnyTime, kOwn, {}, getname},
    {"getredir", 2, kAnyTime, kOwn, {}, client_getredir},
    {"help", 2, kLoading | kStale | kKeepsCaching, kOwn, {}, help},
    {"id", 2, kAnyTime, kOwn, {}, id},
    {"info", 2, kAnyTime, kOwn, {}, client_info},
    {"kill", -3, kAnyTime | kAdmin, kOthers, {}, client_kill},
    {"list", -2, kAnyTime | kAdmin, kOthers, {}, client_list},
    {"no-evict", 3, kAnyTime | kAdmin, kOthers, {}, no_evict},
    {"no-touch", 3, kAnyTime | kChangesConnection, kOwn, {}, no_touch},
    {"pause", -3, kAnyTime | kAdmin, kOthers, {}, client_pause},
    {"reply", 3, kAnyTime | kChangesConnection, kOwn, {}, reply_mode},
    {"setinfo", 4, kAnyTime, kOwn, {}, setinfo},
    {"setname", 3, kAnyTime, kOwn, {}, setname},
    {"tracking", -3, kAnyTime | kChangesConnection, kOwn, {}, client_tracking},
    {"trackinginfo", 2, kAnyTime, kOwn, {}, client_trackinginfo},
    {"unblock", -3, kAnyTime | kAdmin, kOthers, {}, client_unblock},
    {"unpause", 2, kAnyTime | kAdmin, kOthers, {}, client_unpause},
};

constexpr CommandSpec kCommands[] = {
    {"client", -2, 0, kCatSlow, {}, nullptr, kSubcommands},
};

}  // namespace client_cc
}  // namespace

std::span<const CommandSpec> client_commands() {
    return client_cc::kCommands;
}

}  // namespace torc
