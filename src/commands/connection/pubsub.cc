// Publishing and subscribing. Each channel of a SUBSCRIBE gets its own reply, which is a push in RESP3.
#include <string>
#include <vector>

#include "commands/call.h"
#include "commands/channels.h"
#include "commands/client_state.h"
#include "commands/clients.h"
#include "commands/cluster_view.h"
#include "commands/effects/replica_feed.h"
#include "commands/families.h"
#include "commands/help_reply.h"
#include "commands/node_view.h"

namespace torc {
namespace {
namespace pubsub_cc {

struct Words {
    std::string_view listen, leave;
};
constexpr Words kWords[kChannelKinds] = {
    {"subscribe", "unsubscribe"}, {"psubscribe", "punsubscribe"}, {"ssubscribe", "sunsubscribe"}};

/// Channels and patterns are counted together, shard channels by themselves.
size_t counted_with(const ClientState& client, ChannelKind kind) {
    if (kind == ChannelKind::shard) return client.listens_to[static_cast<size_t>(kind)].size();
    return client.listens_to[0].size() + client.listens_to[1].size();
}

void confirm(Call& call, ChannelKind kind, std::string_view word, const std::string_view* name) {
    call.reply.push(3);
    call.reply.bulk(word);
    name != nullptr ? call.reply.bulk(*name) : call.reply.null();
    call.reply.integer(static_cast<int64_t>(counted_with(call.client, kind)));
}

template <ChannelKind kKind>
void listen(Call& call) {
    auto& names = call.client.listens_to[static_cast<size_t>(kKind)];
    for (const std::string_view name : call.args.subspan(1)) {
        if (names.emplace(name).second) {
            call.node.channels().listen(call.client, kKind, name);
            call.client.channel_bytes += name.size() + sizeof(std::string);
        }
        confirm(call, kKind, kWords[static_cast<size_t>(kKind)].listen, &name);
    }
    note_listening(call.client);
}

void leave_one(Call& call, ChannelKind kind, std::string_view name) {
    auto& names = call.client.listens_to[static_cast<size_t>(kind)];
    if (const auto found = names.find(name); found != names.end()) {
        call.node.channels().leave(call.client, kind, name);
        call.client.channel_bytes -= name.size() + sizeof(std::string);
        names.erase(found);
    }
    confirm(call, kind, kWords[static_cast<size_t>(kind)].leave, &name);
}

template <ChannelKind kKind>
void leave(Call& call) {
    if (call.args.size() > 1) {
        for (const std::string_view name : call.args.subspan(1)) leave_one(call, kKind, name);
    } else {
        const auto all = call.client.listens_to[static_cast<size_t>(kKind)];
        for (const std::string& name : all) leave_one(call, kKind, name);
        if (all.empty()) confirm(call, kKind, kWords[static_cast<size_t>(kKind)].leave, nullptr);
    }
    note_listening(call.client);
}

template <ChannelKind kKind>
void publish_to(Call& call) {
    if (call.client.in_multi)
        if (const auto receivers =
                call.node.clients().publish_after_commit(call.client, kKind, call.args[1], call.args[2]))
            return call.reply.integer(static_cast<int64_t>(*receivers));
    const size_t receivers = call.node.channels().publish(kKind, call.args[1], call.args[2]) +
                             call.node.channels().remote_receivers(call.client, kKind, call.args[1]);
    if (ClusterView* const cluster = call.node.cluster()) cluster->publish(kKind, call.args[1], call.args[2]);
    // As in Redis, a publisher gets its own message before the reply. Within EXEC or a script the message
    // would be taken for the reply.
    if (is_listening(call.client) && !call.client.in_multi)
        call.reply.raw(call.node.channels().take_own(call.client));
    call.reply.integer(static_cast<int64_t>(receivers));
}

template <ChannelKind kKind>
void list_names(Call& call) {
    if (call.args.size() > 3) return reply_too_many_words(call, "PUBSUB");
    const std::string_view matching = call.args.size() == 3 ? call.args[2] : std::string_view();
    const std::vector<std::string> names = call.node.channels().names(call.client, kKind, matching);
    call.reply.array(names.size());
    for (const std::string& name : names) call.reply.bulk(name);
}

template <ChannelKind kKind>
void count_listeners(Call& call) {
    const Args names = call.args.subspan(2);
    call.reply.array(names.size() * 2);
    for (const std::string_view name : names) {
        call.reply.bulk(name);
        call.reply.integer(static_cast<int64_t>(call.node.channels().listeners(call.client, kKind, name)));
    }
}

void numpat(Call& call) {
    call.reply.integer(
        static_cast<int64_t>(call.node.channels().names(call.client, ChannelKind::pattern, {}).size()));
}

void help(Call& call) {
    constexpr std::string_view kLines[] = {
        "CHANNELS [<pattern>]",
        "    List the channels that have subscribers, not counting pattern subscribers.",
        "NUMPAT",
        "    Count the patterns that have subscribers.",
        "NUMSUB [<channel> ...]",
        "    Count each channel's subscribers, not counting pattern subscribers.",
        "SHARDCHANNELS [<pattern>]",
        "    Like CHANNELS, for shard channels.",
        "SHARDNUMSUB [<shardchannel> ...]",
        "    Like NUMSUB, for shard channels.",
    };
    reply_help(call, "PUBSUB", kLines);
}

constexpr KeySpec kOneChannel[] = {{.flags = kKeyNotKey}};
constexpr KeySpec kManyChannels[] = {{.flags = kKeyNotKey, .last_key = -1}};
constexpr uint64_t kAsks = kPubsub | kLoading | kStale;
constexpr uint64_t kListens = kAsks | kNoScript | kWhileListening | kChangesConnection;
constexpr uint64_t kSlowPubsub = kCatPubsub | kCatSlow;
constexpr uint64_t kFastPubsub = kCatPubsub | kCatFast;

constexpr CommandSpec kSubcommands[] = {
    {"channels", -2, kAsks, kSlowPubsub, {}, list_names<ChannelKind::channel>},
    {"help", 2, kLoading | kStale, kCatSlow, {}, help},
    {"numpat", 2, kAsks, kSlowPubsub, {}, numpat},
    {"numsub", -2, kAsks, kSlowPubsub, {}, count_listeners<ChannelKind::channel>},
    {"shardchannels", -2, kAsks, kSlowPubsub, {}, list_names<ChannelKind::shard>},
    {"shardnumsub", -2, kAsks, kSlowPubsub, {}, count_listeners<ChannelKind::shard>},
};

constexpr CommandSpec kCommands[] = {
    {"psubscribe",
     -2,
     kListens | kSubscribes | kTakesPatterns,
     kSlowPubsub,
     {},
     listen<ChannelKind::pattern>},
    always_replicated(
        {"publish", 3, kAsks | kFast | kPublishes, kFastPubsub, {}, publish_to<ChannelKind::channel>},
        replicate_verbatim),
    {"pubsub", -2, 0, kCatSlow, {}, nullptr, kSubcommands},
    {"punsubscribe", -1, kListens, kSlowPubsub, {}, leave<ChannelKind::pattern>},
    {"spublish", 3, kAsks | kFast | kPublishes, kFastPubsub, kOneChannel, publish_to<ChannelKind::shard>},
    {"ssubscribe", -2, kListens | kSubscribes, kSlowPubsub, kManyChannels, listen<ChannelKind::shard>},
    {"subscribe", -2, kListens | kSubscribes, kSlowPubsub, {}, listen<ChannelKind::channel>},
    {"sunsubscribe", -1, kListens, kSlowPubsub, kManyChannels, leave<ChannelKind::shard>},
    {"unsubscribe", -1, kListens, kSlowPubsub, {}, leave<ChannelKind::channel>},
};

}  // namespace pubsub_cc
}  // namespace

void leave_all_channels(Call& call) {
    for (size_t kind = 0; kind < kChannelKinds; ++kind) {
        for (const std::string& name : call.client.listens_to[kind])
            call.node.channels().leave(call.client, static_cast<ChannelKind>(kind), name);
        call.client.listens_to[kind].clear();
    }
    call.client.channel_bytes = 0;
    note_listening(call.client);
}

std::span<const CommandSpec> pubsub_commands() {
    return pubsub_cc::kCommands;
}

}  // namespace torc
