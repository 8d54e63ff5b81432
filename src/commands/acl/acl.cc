// ACL: who may use this server, and for what.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string>

#include "base/config/config.h"
#include "base/random/secure_random.h"
#include "commands/acl/user_table.h"
#include "commands/call.h"
#include "commands/clients.h"
#include "commands/command_table.h"
#include "commands/errors.h"
#include "commands/families.h"
#include "commands/help_reply.h"
#include "commands/node_view.h"
#include "commands/persistence.h"
#include "commands/server/command_info.h"
#include "commands/server/reply_field.h"
#include "resp/number.h"

namespace torc {
namespace {
namespace acl_cc {

// ---- users

void whoami(Call& call) {
    call.reply.bulk(call.client.origin_user.value_or(call.client.user));
}

void users(Call& call) {
    const auto all = call.node.users().all();
    call.reply.array(all.size());
    for (const auto& [name, rules] : all) call.reply.bulk(name);
}

void list(Call& call) {
    const auto all = call.node.users().all();
    call.reply.array(all.size());
    for (const auto& [name, rules] : all) call.reply.bulk(fmt::format("user {} {}", name, rules->describe()));
}

void reply_selector(Call& call, const AccessSelector& selector) {
    reply_field(call.reply, "commands", selector.commands());
    reply_field(call.reply, "keys", selector.keys());
    reply_field(call.reply, "channels", selector.channels());
}

void getuser(Call& call) {
    const auto rules = call.node.users().find(call.args[2]);
    if (rules == nullptr) return call.reply.null();
    call.reply.map(6);
    call.reply.bulk("flags");
    call.reply.set(rules->needs_no_password() ? 2 : 1);
    call.reply.bulk(rules->is_on() ? "on" : "off");
    if (rules->needs_no_password()) call.reply.bulk("nopass");
    call.reply.bulk("passwords");
    call.reply.array(rules->passwords().size());
    for (const std::string& hash : rules->passwords()) call.reply.bulk(hash);
    reply_selector(call, rules->selectors().front());
    call.reply.bulk("selectors");
    call.reply.array(rules->selectors().size() - 1);
    for (size_t i = 1; i < rules->selectors().size(); ++i) {
        call.reply.map(3);
        reply_selector(call, rules->selectors()[i]);
    }
}

/// Returns false, and replies the error, if the change could not be made durable.
bool commit_users(Call& call) {
    if (call.node.cluster() == nullptr)
        return true;  // as in Redis, only ACL SAVE or CONFIG REWRITE stores it
    const auto committed = call.node.persistence().commit_users();
    if (!committed) call.reply.error(committed.error().message);
    return committed.has_value();
}

void setuser(Call& call) {
    const Args rules = call.args.subspan(3);
    if (const auto why = call.node.users().set(call.args[2], {rules.begin(), rules.end()}))
        return call.reply.error(*why);
    if (commit_users(call)) call.reply.ok();
}

/// Who removes its own user still gets the reply.
void remove_connections(Call& call, std::string_view user) {
    close_connections_of(call.node.clients(), user, call.client.id);
    call.client.close_after_reply |= call.client.user == user;
}

void deluser(Call& call) {
    for (const std::string_view name : call.args.subspan(2))
        if (name == kDefaultUser) return call.reply.error("ERR The 'default' user cannot be removed");
    int64_t removed = 0;
    for (const std::string_view name : call.args.subspan(2)) {
        if (!call.node.users().remove(name)) continue;
        ++removed;
        remove_connections(call, name);
    }
    if (commit_users(call)) call.reply.integer(removed);
}

// ---- the file of users

constexpr std::string_view kNoFile =
    "ERR This Redis instance is not configured to use an ACL file. You may want to specify users via the ACL "
    "SETUSER "
    "command and then issue a CONFIG REWRITE (assuming you have a Redis configuration file set) in order to "
    "store "
    "users in the Redis configuration.";

void load(Call& call) {
    const std::string path = users_file(call.node.config());
    if (path.empty()) return call.reply.error(kNoFile);
    const auto before = call.node.users().all();
    const auto loaded = call.node.users().load(path);
    for (const auto& [name, rules] : before)
        if (call.node.users().find(name) == nullptr) remove_connections(call, name);
    if (!loaded) return call.reply.error(fmt::format("ERR {}", loaded.error().message));
    call.node.users().mark_as_read();
    if (commit_users(call)) call.reply.ok();
}

void save(Call& call) {
    const std::string path = users_file(call.node.config());
    if (path.empty()) return call.reply.error(kNoFile);
    const auto saved = call.node.users().save(path);
    if (!saved) return call.reply.error(fmt::format("ERR {}", saved.error().message));
    call.node.users().mark_as_written();
    if (commit_users(call)) call.reply.ok();
}

// ---- what users may do

void cat(Call& call) {
    if (call.args.size() > 3) return reply_too_many_words(call, "ACL");
    if (call.args.size() == 2) return reply_category_names(call.reply);
    const uint64_t category = category_by_name(call.args[2]);
    if (category == 0) return call.reply.error(fmt::format("ERR Unknown category '{}'", call.args[2]));
    reply_command_names_in(call.reply, category);
}

void dryrun(Call& call) {
    const auto rules = call.node.users().find(call.args[2]);
    if (rules == nullptr) return call.reply.error(fmt::format("ERR User '{}' not found", call.args[2]));
    const Args command = call.args.subspan(3);
    const CommandSpec* const spec = CommandTable::instance().row_for(command);
    if (spec == nullptr) return call.reply.error(fmt::format("ERR Command '{}' not found", command[0]));
    const std::string name = full_command_name(*spec);
    if (!arity_fits(*spec, command.size())) return call.reply.error(errors::wrong_arity(name));
    const Denial denial = rules->check(*spec, name, command);
    if (!denial) return call.reply.ok();
    if (denial.reason == Denial::Reason::command) return call.reply.bulk(denial_text(denial, call.args[2]));
    call.reply.bulk(fmt::format("User {} has no permissions to access the '{}' {}", call.args[2],
                                denial.object, denial.reason == Denial::Reason::key ? "key" : "channel"));
}

void log(Call& call) {
    constexpr int64_t kUsualEntries = 10;
    if (call.args.size() > 3) return reply_too_many_words(call, "ACL");
    if (call.args.size() == 3 && word_is(call.args[2], "reset")) {
        call.node.users().forget_refusals();
        return call.reply.ok();
    }
    const auto most = call.args.size() == 3 ? parse_integer(call.args[2]) : kUsualEntries;
    if (!most) return call.reply.error(errors::kNotInteger);
    const auto refusals = call.node.users().refusals(static_cast<size_t>(std::max<int64_t>(*most, 0)));
    call.reply.array(refusals.size());
    for (const RefusedAccess& refused : refusals) {
        call.reply.map(10);
        reply_field(call.reply, "count", refused.count);
        reply_field(call.reply, "reason", refused.reason);
        reply_field(call.reply, "context", refused.context);
        reply_field(call.reply, "object", refused.object);
        reply_field(call.reply, "username", refused.user);
        call.reply.bulk("age-seconds");
        call.reply.double_(static_cast<double>(call.now_ms - refused.last_ms) / 1000);
        reply_field(call.reply, "client-info", refused.client);
        reply_field(call.reply, "entry-id", refused.id);
        reply_field(call.reply, "timestamp-created", refused.first_ms);
        reply_field(call.reply, "timestamp-last-updated", refused.last_ms);
    }
}

void genpass(Call& call) {
    constexpr int64_t kMostBits = 4096;
    if (call.args.size() > 3) return reply_too_many_words(call, "ACL");
    const auto bits = call.args.size() == 3 ? parse_integer(call.args[2]) : 256;
    if (!bits) return call.reply.error(errors::kNotInteger);
    if (*bits <= 0 || *bits > kMostBits)
        return call.reply.error(
            fmt::format("ERR ACL GENPASS argument must be the number of bits for the output password, a "
                        "positive number up to {}",
                        kMostBits));
    const std::string password = secure_random_hex(kMostBits / 8);
    call.reply.bulk(std::string_view(password).substr(0, static_cast<size_t>((*bits + 3) / 4)));
}

void help(Call& call) {
    constexpr std::string_view kLines[] = {
        "CAT [<category>]",
        "    List the categories, or the commands of one.",
        "DELUSER <username> [<username> ...]",
        "    Remove users, and close their connections.",
        "DRYRUN <username> <command> [<arg> ...]",
        "    Check whether the user may run the command, without running it.",
        "GENPASS [<bits>]",
        "    Generate a random password, of 256 bits by default.",
        "GETUSER <username>",
        "    Show a user.",
        "LIST",
        "    Show all users in the form of a configuration file.",
        "LOAD",
        "    Reload the users from the ACL file (aclfile).",
        "LOG [<count> | RESET]",
        "    Show recently refused commands and logins, or clear that log.",
        "SAVE",
        "    Write the users to the ACL file (aclfile).",
        "SETUSER <username> <attribute> [<attribute> ...]",
        "    Create a user, or change a user's rules.",
        "USERS",
        "    List the names of all users.",
        "WHOAMI",
        "    Show the name of this connection's user.",
    };
    reply_help(call, "ACL", kLines);
}

constexpr uint64_t kAlways = kNoScript | kLoading | kStale;
constexpr uint64_t kAdminAlways = kAdmin | kAlways;

constexpr CommandSpec kSubcommands[] = {
    {"cat", -2, kAlways, kCatSlow, {}, cat},
    {"deluser", -3, kAdminAlways, kAdminSlow, {}, deluser},
    with_secrets({"dryrun", -4, kAdminAlways, kAdminSlow, {}, dryrun}, Secrets::inner_command),
    {"genpass", -2, kAlways, kCatSlow, {}, genpass},
    {"getuser", 3, kAdminAlways, kAdminSlow, {}, getuser},
    {"help", 2, kLoading | kStale, kCatSlow, {}, help},
    {"list", 2, kAdminAlways, kAdminSlow, {}, list},
    {"load", 2, kAdminAlways, kAdminSlow, {}, load},
    {"log", -2, kAdminAlways, kAdminSlow, {}, log},
    {"save", 2, kAdminAlways, kAdminSlow, {}, save},
    with_secrets({"setuser", -3, kAdminAlways, kAdminSlow, {}, setuser}, Secrets::all, 2),
    {"users", 2, kAdminAlways, kAdminSlow, {}, users},
    {"whoami", 2, kAlways, kCatSlow, {}, whoami},
};

constexpr CommandSpec kCommands[] = {
    {"acl", -2, 0, kCatSlow, {}, nullptr, kSubcommands},
};

}  // namespace acl_cc
}  // namespace

std::span<const CommandSpec> acl_commands() {
    return acl_cc::kCommands;
}

}  // namespace torc
