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
     .complexity = "Depends on subcommand."},
    {.name = "pubsub|channels",
     .summary = "Lists the channels that somebody listens to.",
     .since = "2.8.0",
     .complexity = "O(N) where N is the number of active channels, and assuming constant time pattern "
                   "matching (relatively short channels and patterns)",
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
     .complexity = "O(N) for the NUMSUB subcommand, where N is the number of requested channels",
     .arguments = "channel?*"},
    {.name = "pubsub|shardchannels",
     .summary = "Lists the shard channels that somebody listens to.",
     .since = "7.0.0",
     .complexity = "O(N) where N is the number of active shard channels, and assuming constant time "
                   "pattern matching (relatively short shard channels).",
     .arguments = "pattern:pattern?"},
    {.name = "pubsub|shardnumsub",
     .summary = "Counts the listeners of shard channels.",
     .since = "7.0.0",
     .complexity = "O(N) for the SHARDNUMSUB subcommand, where N is the number of requested shard channels",
     .arguments = "shardchannel?*"},
    {.name = "psubscribe",
     .summary = "Begins to listen to all channels that match patterns.",
     .since = "2.0.0",
     .complexity = "O(N) where N is the number of patterns the client is already subscribed to.",
     .arguments = "pattern:block*(pattern:pattern)"},
    {.name = "publish",
     .summary = "Sends a message to all who listen to a channel.",
     .since = "2.0.0",
     .complexity = "O(N+M) where N is the number of clients subscribed to the receiving channel and M is "
                   "the total number of subscribed patterns (by any client).",
     .arguments = "channel message"},
    {.name = "punsubscribe",
     .summary = "Stops listening by patterns; without any, by all of them.",
     .since = "2.0.0",
     .complexity = "O(N+M) where N is the number of patterns the client is already subscribed and M is "
                   "the number of total patterns subscribed in the system (by any client).",
     .arguments = "pattern:pattern?*"},
    {.name = "spublish",
     .summary = "Sends a message to all who listen to a shard channel.",
     .since = "7.0.0",
     .complexity = "O(N) where N is the number of clients subscribed to the receiving shard channel.",
     .arguments = "shardchannel message"},
    {.name = "ssubscribe",
     .summary = "Begins to listen to shard channels.",
     .since = "7.0.0",
     .complexity = "O(N) where N is the number of shard channels to subscribe to.",
     .arguments = "shardchannel*"},
    {.name = "subscribe",
     .summary = "Begins to listen to channels.",
     .since = "2.0.0",
     .complexity = "O(N) where N is the number of channels to subscribe to.",
     .arguments = "channel*"},
    {.name = "sunsubscribe",
     .summary = "Stops listening to shard channels; without names, to all of them.",
     .since = "7.0.0",
     .complexity = "O(N) where N is the number of clients already subscribed to a shard channel.",
     .arguments = "shardchannel?*"},
    {.name = "unsubscribe",
     .summary = "Stops listening to channels; without names, to all of them.",
     .since = "2.0.0",
     .complexity = "O(N) where N is the number of clients already subscribed to a channel.",
     .arguments = "channel?*"},
};
// clang-format on

}  // namespace docs_pubsub_cc
}  // namespace

std::span<const CommandDoc> pubsub_docs() {
    return docs_pubsub_cc::kDocs;
}

}  // namespace torc
