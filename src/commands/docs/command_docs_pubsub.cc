// What COMMAND DOCS tells about the commands on channels. The arguments' notation: command_docs.h.
#include "commands/docs/command_docs.h"

namespace torc {
namespace {
namespace docs_pubsub_cc {

// clang-format off
constexpr CommandDoc kDocs[] = {
    {.name = "pubsub",
     .summary = "Commands on who listens to channels.",
     .since = "2.8.0",
     .complexity = "See each subcommand"},
    {.name = "pubsub|channels",
     .summary = "Lists the channels that somebody listens to.",
     .since = "2.8.0",
     .complexity = "O(c) for c channels with subscribers",
     .arguments = "pattern:pattern?"},
    {.name = "pubsub|help",
     .summary = "Lists the subcommands with what they do.",
     .since = "6.2.0",
     .complexity = "O(1)"},
    {.name = "pubsub|numpat",
     .summary = "Counts the patterns that somebody listens to.",
     .since = "2.8.0",
     .complexity = "O(1)"},
    {.name = "pubsub|numsub",
     .summary = "Counts the listeners of channels.",
     .since = "2.8.0",
     .complexity = "Grows with the number of channels given, or left",
     .arguments = "channel?*"},
    {.name = "pubsub|shardchannels",
     .summary = "Lists the shard channels that somebody listens to.",
     .since = "7.0.0",
     .complexity = "O(c) for c channels with subscribers",
     .arguments = "pattern:pattern?"},
    {.name = "pubsub|shardnumsub",
     .summary = "Counts the listeners of shard channels.",
     .since = "7.0.0",
     .complexity = "Grows with the number of channels given, or left",
     .arguments = "shardchannel?*"},
    {.name = "psubscribe",
     .summary = "Begins to listen to all channels that match patterns.",
     .since = "2.0.0",
     .complexity = "Grows with the number of patterns given, or left",
     .arguments = "pattern:block*(pattern:pattern)"},
    {.name = "publish",
     .summary = "Sends a message to all who listen to a channel.",
     .since = "2.0.0",
     .complexity = "O(r+p) for r receivers and p patterns to match; on a cluster, plus a message to each node",
     .arguments = "channel message"},
    {.name = "punsubscribe",
     .summary = "Stops listening by patterns; without any, by all of them.",
     .since = "2.0.0",
     .complexity = "Grows with the number of patterns given, or left",
     .arguments = "pattern:pattern?*"},
    {.name = "spublish",
     .summary = "Sends a message to all who listen to a shard channel.",
     .since = "7.0.0",
     .complexity = "O(r) for r receivers; on a cluster, plus messages to other nodes",
     .arguments = "shardchannel message"},
    {.name = "ssubscribe",
     .summary = "Begins to listen to shard channels.",
     .since = "7.0.0",
     .complexity = "Grows with the number of channels given, or left",
     .arguments = "shardchannel*"},
    {.name = "subscribe",
     .summary = "Begins to listen to channels.",
     .since = "2.0.0",
     .complexity = "Grows with the number of channels given, or left",
     .arguments = "channel*"},
    {.name = "sunsubscribe",
     .summary = "Stops listening to shard channels; without names, to all of them.",
     .since = "7.0.0",
     .complexity = "Grows with the number of channels given, or left",
     .arguments = "shardchannel?*"},
    {.name = "unsubscribe",
     .summary = "Stops listening to channels; without names, to all of them.",
     .since = "2.0.0",
     .complexity = "Grows with the number of channels given, or left",
     .arguments = "channel?*"},
};
// clang-format on

}  // namespace docs_pubsub_cc
}  // namespace

std::span<const CommandDoc> pubsub_docs() {
    return docs_pubsub_cc::kDocs;
}

}  // namespace torc
