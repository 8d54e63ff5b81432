// CONFIG: the configuration of the running node. What may be set, and how, is base/config's knowledge.
#include <string>
#include <utility>
#include <vector>

#include "base/config/config.h"
#include "base/config/directive.h"
#include "base/io/log.h"
#include "commands/acl/user_table.h"
#include "commands/backup_access.h"
#include "commands/call.h"
#include "commands/clients.h"
#include "commands/cluster/port_view.h"
#include "commands/cluster_view.h"
#include "commands/diagnostics.h"
#include "commands/errors.h"
#include "commands/families.h"
#include "commands/help_reply.h"
#include "commands/node_view.h"
#include "commands/persistence.h"

namespace torc {
namespace {
namespace config_command_cc {

/// Once the node has a ring, the ring's replication factor is the one in effect.
void note_replication_factor(NodeView& node) {
    if (node.cluster() == nullptr) return;
    if (const RingState ring = node.cluster()->ring(); ring.cluster_id != 0)
        node.config().note("replication-factor", std::to_string(ring.replication_factor));
}

void get(Call& call) {
    note_replication_factor(call.node);
    const auto found = call.node.config().get({call.args.begin() + 2, call.args.end()});
    call.reply.map(found.size());
    for (const auto& [name, value] : found) {
        call.reply.bulk(name);
        const bool hides_cluster = name == "cluster-enabled" && view_of_client(call.client) == PortView::standalone;
        call.reply.bulk(hides_cluster ? std::string_view("no") : value);
    }
}

bool retains_log(Call& call) {
    const BackupAccess* const access = call.node.backup_access();
    if (access == nullptr) return false;
    const BackupAccess::Terms terms = access->terms();
    return terms.has_log && terms.retention_seconds != 0;
}

void reply_no_base(Call& call, const Error& error) {
    call.reply.error("ERR The directives are set, but the retained log hasn't begun yet: " + error.message);
}

void first_base_taken(Call& call, bool) {
    BackupAccess& access = *call.node.backup_access();
    const auto sealed = access.take_answer(call.client);
    (void)access.close_lease(call.client.block.arguments[0]);
    sealed ? call.reply.ok() : reply_no_base(call, sealed.error());
}

/// Holds the reply until the retained log has a base, so that the client's very next command can be undone.
void await_first_base(Call& call) {
    BackupAccess& access = *call.node.backup_access();
    const auto lease = access.open_lease(BackupAccess::kDefaultLeaseSeconds);
    if (!lease) return reply_no_base(call, lease.error());
    if (const auto begun = access.begin_seal(call.client, *lease, {.with_base = true}); !begun)
        return reply_no_base(call, begun.error());
    call.client.block = {.kind = Block::Kind::time, .arguments = {*lease, 0}, .finish = first_base_taken};
}

/// A transaction that switches `log-retention` on gets the first base before it runs.
bool prepare_set(NodeView& node, ClientState&, std::span<const std::string> words) {
    BackupAccess* const access = node.backup_access();
    for (size_t i = 2; access != nullptr && i + 1 < words.size(); i += 2) {
        if (!word_is(words[i], "log-retention") || words[i + 1] == "0") continue;
        const BackupAccess::Terms terms = access->terms();
        return !terms.has_log || terms.retention_seconds != 0 || node.facts().persistence.loading ||
               access->prepare_retention();
    }
    return true;
}

/// Returns true if the call changes the other nodes of a cluster too.
bool sets_shared_directive(Call& call) {
    for (size_t i = 2; call.node.cluster() != nullptr && i < call.args.size(); i += 2)
        if (find_directive(call.args[i])->is_shared) return true;
    return false;
}

/// The change goes ahead of any command on each link, so a node that answers has it. Returns true if the reply
/// follows the answers.
bool await_peers(Call& call, bool may_wait) {
    constexpr std::string_view kAnyCommand[] = {"ping"};
    return call.node.clients().run_on_peers(call.client, kAnyCommand, may_wait ? "+OK\r\n" : "");
}

void set(Call& call) {
    if (call.args.size() % 2 != 0) return call.reply.error(errors::kSyntax);
    std::vector<std::pair<std::string, std::string>> pairs;
    for (size_t i = 2; i < call.args.size(); i += 2) pairs.emplace_back(call.args[i], call.args[i + 1]);
    const bool has_retained = retains_log(call);
    const auto done = call.node.config().set(pairs, call.client.local);
    if (!done) return call.reply.error(done.error().message);
    // A node that is loading takes its base before it serves keys.
    const bool needs_base = !has_retained && retains_log(call) && !call.node.facts().persistence.loading;
    if (sets_shared_directive(call)) {
        if (const auto committed = call.node.persistence().commit_users(); !committed)
            return call.reply.error(committed.error().message);
        if (await_peers(call, !needs_base && !call.client.in_multi)) return;
    }
    if (!needs_base) return call.reply.ok();
    if (!call.client.in_multi) return await_first_base(call);
    if (call.node.facts().persistence.retained_since_s == 0)
        return reply_no_base(call, {ErrorKind::io, "its first base is missing"});
    call.reply.ok();
}

void reset_stats(Call& call) {
    call.node.reset_stats();
    call.node.command_stats().reset();
    call.node.error_stats().reset();
    call.reply.ok();
}

void rewrite(Call& call) {
    note_replication_factor(call.node);
    Config& config = call.node.config();
    const bool users_have_a_file = !config.text("aclfile").empty();
    const auto done =
        config.rewrite(users_have_a_file ? std::string() : call.node.users().lines(config.text("requirepass")));
    if (!done) {
        log_warning("CONFIG REWRITE failed: {}", done.error().message);
        return call.reply.error(done.error().message);
    }
    log_notice("CONFIG REWRITE executed with success.");
    if (!users_have_a_file) call.node.users().mark_as_written();
    if (call.node.cluster() != nullptr) {
        if (const auto committed = call.node.persistence().commit_users(); !committed)
            return call.reply.error(committed.error().message);
    }
    call.reply.ok();
}

void help(Call& call) {
    constexpr std::string_view kLines[] = {
        "GET <pattern> [<pattern> ...]",
        "    Show the directives whose names match, with their values.",
        "SET <directive> <value> [<directive> <value> ...]",
        "    Change directives; either all change or none.",
        "RESETSTAT",
        "    Set the counters that INFO shows back to zero.",
        "REWRITE",
        "    Write the current values to the configuration file.",
    };
    reply_help(call, "CONFIG", kLines);
}

constexpr uint64_t kAdminAlways = kAdmin | kNoScript | kLoading | kStale;

constexpr CommandSpec kSubcommands[] = {
    {"get", -3, kAdminAlways, kAdminSlow, {}, get},
    {"help", 2, kLoading | kStale, kCatSlow, {}, help},
    {"resetstat", 2, kAdminAlways, kAdminSlow, {}, reset_stats},
    {"rewrite", 2, kAdminAlways, kAdminSlow, {}, rewrite},
    before_exec(with_secrets({"set", -4, kAdminAlways, kAdminSlow, {}, set}, Secrets::directive_values, 2),
                prepare_set),
};

constexpr CommandSpec kCommands[] = {
    {"config", -2, 0, kCatSlow, {}, nullptr, kSubcommands},
};

}  // namespace config_command_cc
}  // namespace

std::span<const CommandSpec> config_commands() {
    return config_command_cc::kCommands;
}

}  // namespace torc
