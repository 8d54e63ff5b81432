// TORC.BACKUP: the protocol by which `torc backup` copies a node's files (docs/internals/backups.md).
#include <fmt/format.h>

#include <algorithm>

#include "base/text/ascii.h"
#include "commands/backup_access.h"
#include "commands/call.h"
#include "commands/cluster/clustered.h"
#include "commands/cluster_view.h"
#include "commands/errors.h"
#include "commands/families.h"
#include "commands/help_reply.h"
#include "commands/node_view.h"
#include "commands/server/reply_field.h"
#include "resp/number.h"

namespace torc {
namespace {
namespace torc_backup_cc {

template <void (*kRun)(Call&, BackupAccess&)>
void with_access(Call& call) {
    if (BackupAccess* access = call.node.backup_access()) return kRun(call, *access);
    call.reply.error("ERR this server has no files to back up");
}

std::string hex_id(uint64_t id) {
    return fmt::format("{:016x}", id);
}

/// No lease has the number 0.
int64_t lease_of(const Call& call) {
    return parse_integer(call.args[2]).value_or(0);
}

void reply_answer(Call& call, bool) {
    const auto answer = call.node.backup_access()->take_answer(call.client);
    if (!answer) return call.reply.error(answer.error().message);
    call.reply.bulk(*answer);
}

void reply_done(Call& call, bool) {
    const auto answer = call.node.backup_access()->take_answer(call.client);
    reply_result(call, answer ? Result<void>() : fail(answer.error()));
}

void await_answer(Call& call, const Result<void>& begun, void (*finish)(Call&, bool) = reply_answer) {
    if (!begun) return call.reply.error(begun.error().message);
    call.client.block = {.kind = Block::Kind::time, .finish = finish};
}

void reply_nodes(Call& call, std::string_view field, const std::vector<ClusterNode>& nodes) {
    call.reply.bulk(field);
    call.reply.array(nodes.size());
    for (const ClusterNode& node : nodes) {
        call.reply.array(3);
        call.reply.bulk(hex_id(node.id));
        call.reply.bulk(node.client.host);
        call.reply.integer(node.client.port);
    }
}

void nodes(Call& call, BackupAccess& access) {
    const BackupAccess::Terms terms = access.terms();
    const ClusterView* const cluster = call.node.cluster();
    ClusterPicture picture = cluster == nullptr ? ClusterPicture() : cluster->picture();
    if (cluster != nullptr && picture.cluster_id == 0)
        return call.reply.error("ERR this node hasn't joined a cluster yet");
    std::vector<ClusterNode> outside = picture.nodes;
    std::erase_if(outside,
                  [](const ClusterNode& node) { return node.in_ring || node.liveness != Liveness::alive; });
    std::erase_if(picture.nodes, [](const ClusterNode& node) { return !node.in_ring; });
    call.reply.map(6);
    reply_field(call.reply, "id", hex_id(terms.node));
    reply_field(call.reply, "cluster", cluster == nullptr ? "" : hex_id(picture.cluster_id));
    reply_field(call.reply, "log", terms.has_log);
    reply_field(call.reply, "retention", terms.retention_seconds);
    reply_nodes(call, "members", picture.nodes);
    reply_nodes(call, "outside", outside);
}

void open_lease(Call& call, BackupAccess& access) {
    if (call.args.size() > 3) return reply_too_many_words(call, "TORC.BACKUP");
    const int64_t seconds =
        call.args.size() == 3 ? parse_integer(call.args[2]).value_or(0) : BackupAccess::kDefaultLeaseSeconds;
    if (seconds < 1 || seconds > BackupAccess::kMaxLeaseSeconds)
        return call.reply.error(
            fmt::format("ERR a lease lasts from 1 to {} seconds", BackupAccess::kMaxLeaseSeconds));
    const auto lease = access.open_lease(seconds);
    if (!lease) return call.reply.error(lease.error().message);
    call.reply.integer(*lease);
}

void renew_lease(Call& call, BackupAccess& access) {
    reply_result(call, access.renew_lease(lease_of(call)));
}

void close_lease(Call& call, BackupAccess& access) {
    reply_result(call, access.close_lease(lease_of(call)));
}

void done(Call& call, BackupAccess& access) {
    std::optional<BackupAccess::Gap> gap;
    if (call.args.size() != 3) {
        if (call.args.size() != 6 || !word_is(call.args[3], "gap")) return call.reply.error(errors::kSyntax);
        gap = {parse_integer(call.args[4]).value_or(0), parse_integer(call.args[5]).value_or(0)};
        if (gap->from_ms <= 0 || gap->until_ms < gap->from_ms || gap->until_ms >= int64_t{1} << 48)
            return call.reply.error("ERR a gap is two Unix times in milliseconds, the earlier one first");
    }
    await_answer(call, access.begin_done(call.client, lease_of(call), gap), reply_done);
}

void seal(Call& call, BackupAccess& access) {
    BackupAccess::SealRequest request;
    for (size_t i = 3; i < call.args.size(); ++i) {
        if (word_is(call.args[i], "base")) {
            request.with_base = true;
        } else if (word_is(call.args[i], "copied") && i + 1 < call.args.size()) {
            const auto lsn = parse_digits(call.args[++i]);
            if (!lsn) return call.reply.error(errors::kNotInteger);
            request.copied = *lsn;
        } else {
            return call.reply.error(errors::kSyntax);
        }
    }
    await_answer(call, access.begin_seal(call.client, lease_of(call), request));
}

template <bool kWantsHash>
void read_range(Call& call, BackupAccess& access) {
    const auto chain = parse_digits(call.args[3], 16);
    const auto offset = parse_digits(call.args[5]), bytes = parse_digits(call.args[6]);
    if (!chain || !offset || !bytes || *offset > INT64_MAX / 2) return call.reply.error(errors::kNotInteger);
    if (*bytes > BackupAccess::kMaxRangeBytes)
        return call.reply.error(
            fmt::format("ERR a range has at most {} bytes", BackupAccess::kMaxRangeBytes));
    await_answer(call, access.begin_read(call.client, lease_of(call),
                                         {*chain, std::string(call.args[4]), *offset, *bytes, kWantsHash}));
}

void help(Call& call) {
    constexpr std::string_view kLines[] = {
        "NODES",
        "    Describe this node, and list the members of its cluster.",
        "OPEN [<seconds>]",
        "    Return a lease, which keeps this node's archive until it is unused for so long (300).",
        "SEAL <lease> [BASE] [COPIED <lsn>]",
        "    Add all changes so far to the archive, and return its list of files.",
        "READ <lease> <chain> <file> <offset> <bytes>",
        "    Return a range of a file.",
        "HASH <lease> <chain> <file> <offset> <bytes>",
        "    Return the hash of a range of a file.",
        "RENEW <lease>",
        "    Extend the lease.",
        "DONE <lease> [GAP <from> <until>]",
        "    Record for INFO that a backup is complete, and which times it can't restore.",
        "CLOSE <lease>",
        "    End the lease.",
    };
    reply_help(call, "TORC.BACKUP", kLines);
}

constexpr uint64_t kCopying = kAdmin | kNoScript | kNoMulti | kStale;

constexpr CommandSpec kSubcommands[] = {
    {"close", 3, kCopying, kAdminSlow, {}, with_access<close_lease>},
    {"done", -3, kCopying, kAdminSlow, {}, with_access<done>},
    {"hash", 7, kCopying, kAdminSlow, {}, with_access<read_range<true>>},
    {"help", 2, kLoading | kStale, kCatSlow, {}, help},
    {"nodes", 2, kCopying, kAdminSlow, {}, with_access<nodes>},
    {"open", -2, kCopying, kAdminSlow, {}, with_access<open_lease>},
    {"read", 7, kCopying, kAdminSlow, {}, with_access<read_range<false>>},
    {"renew", 3, kCopying, kAdminSlow, {}, with_access<renew_lease>},
    {"seal", -3, kCopying, kAdminSlow, {}, with_access<seal>},
};

constexpr CommandSpec kCommands[] = {
    {"torc.backup", -2, 0, kCatSlow, {}, nullptr, kSubcommands},
};

}  // namespace torc_backup_cc
}  // namespace

std::span<const CommandSpec> torc_backup_commands() {
    return torc_backup_cc::kCommands;
}

}  // namespace torc
