// The commands of the Redis replication protocol (commands/followers.h).
#include <fmt/format.h>

#include <algorithm>

#include "commands/backup_access.h"
#include "commands/call.h"
#include "commands/errors.h"
#include "commands/families.h"
#include "commands/followers.h"
#include "commands/node_view.h"
#include "resp/number.h"
#include "resp/wrapped_command.h"

namespace torc {
namespace {
namespace replication_cc {

constexpr std::string_view kNoReplicas = "ERR this server can have no Redis replicas";

/// Returns false after replying with an error.
bool introduce(Call& call, std::string_view option, std::string_view value, Followers::Introduction& itself) {
    const auto number = parse_integer(value);
    if (word_is(option, "listening-port")) {
        if (!number) return refuse_with(call, errors::kNotInteger);
        itself.port = *number;
    } else if (word_is(option, "ip-address")) {
        itself.address = value;
    } else if (word_is(option, "capa")) {
        itself.knows_continue_id |= word_is(value, "psync2");
        itself.field_expiry |=
            word_is(value, "torc-field-expiry") || word_is(value, kWrappedCommandsCapability);
    } else if (word_is(option, "rdb-only")) {
        if (!number) return refuse_with(call, errors::kNotInteger);
        itself.only_data = *number == 1;
    } else if (word_is(option, "rdb-filter-only") && word_is(value, "functions")) {
        itself.only_functions = true;
    } else if (!word_is(option, "version")) {
        return refuse_with(call, fmt::format("ERR Unrecognized REPLCONF option: {}", option));
    }
    return true;
}

/// offset [FACK offset]
void acknowledge(Call& call, Followers& all, Args words) {
    const int64_t applied = parse_integer(words[0]).value_or(-1);
    const int64_t synced =
        words.size() >= 3 && word_is(words[1], "fack") ? parse_integer(words[2]).value_or(0) : 0;
    if (applied >= 0)
        all.acknowledge(call.client, static_cast<uint64_t>(applied),
                        static_cast<uint64_t>(std::max<int64_t>(synced, 0)));
}

void replconf(Call& call) {
    Followers* const all = call.node.followers();
    if (all == nullptr) return call.reply.error(kNoReplicas);
    if (call.args.size() % 2 == 0) return call.reply.error(errors::kSyntax);
    Followers::Introduction itself = all->introduction(call.client);
    for (size_t i = 1; i < call.args.size(); i += 2) {
        const std::string_view option = call.args[i], value = call.args[i + 1];
        // These two come along the stream, and have no reply.
        if (word_is(option, "ack")) return acknowledge(call, *all, call.args.subspan(i + 1));
        if (word_is(option, "getack")) return;
        if (!introduce(call, option, value, itself)) return;
    }
    all->introduce(call.client, itself);
    call.reply.ok();
}

void follow(Call& call, std::string_view stream, int64_t offset) {
    Followers* const all = call.node.followers();
    if (all == nullptr) return call.reply.error(kNoReplicas);
    const Followers::Introduction itself = all->introduction(call.client);
    BackupAccess* const access = call.node.backup_access();
    // `redis-cli --rdb` and `--cluster backup` get a file that is read from all nodes, so they work on a
    // sharded ring too. The former asks for all keys.
    if (itself.only_data) call.client.listed_shards = nullptr;
    const bool wants_file = (itself.only_data || call.client.listed_shards != nullptr) &&
                            !itself.only_functions && stream.empty();
    if (call.node.cluster() == nullptr || !wants_file || access == nullptr)
        return all->follow(call, stream, offset);
    if (const auto begun = access->begin_cluster_rdb(call.client); !begun)
        return call.reply.error(begun.error().message);
    call.client.block = {.kind = Block::Kind::time};
}

void psync(Call& call) {
    const auto offset = parse_integer(call.args[2]);
    if (!offset) return call.reply.error(errors::kNotInteger);
    follow(call, call.args[1], *offset);
}

void sync(Call& call) {
    follow(call, {}, 0);
}

constexpr uint64_t kOfReplicas = kAdmin | kNoScript | kNoAsyncLoading | kNoMulti | kLocksAll;

constexpr CommandSpec kCommands[] = {
    {"psync", -3, kOfReplicas, kAdminSlow, {}, psync},
    {"replconf", -1, kAdmin | kNoScript | kLoading | kStale | kAllowBusy, kAdminSlow, {}, replconf},
    {"sync", 1, kOfReplicas, kAdminSlow, {}, sync},
};

}  // namespace replication_cc
}  // namespace

std::span<const CommandSpec> replication_commands() {
    return replication_cc::kCommands;
}

}  // namespace torc
