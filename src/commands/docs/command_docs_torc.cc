// What COMMAND DOCS tells about the commands that only Torc has. The arguments' notation: command_docs.h.
#include "commands/docs/command_docs.h"

namespace torc {
namespace {
namespace docs_torc_cc {

// clang-format off
constexpr CommandDoc kDocs[] = {
    {.name = "torc.drain",
     .summary = "Moves everything that this node holds to the others and takes it out of the ring.",
     .since = "7.2.4",
     .complexity = "O(1); the move goes on in the background"},
    {.name = "torc.get",
     .summary = "Gets a context token and all values that concurrent writes left.",
     .since = "7.2.4",
     .complexity = "O(v) for v values",
     .arguments = "key:key@0"},
    {.name = "torc.history",
     .summary = "Tells a node's load, latency, memory and disk over the last hour.",
     .since = "7.2.4",
     .complexity = "O(1)",
     .tips = "nondeterministic_output"},
    {.name = "torc.members",
     .summary = "Tells all that this node knows of each node.",
     .since = "7.2.4",
     .complexity = "Grows with the number of nodes",
     .tips = "nondeterministic_output"},
    {.name = "torc.on",
     .summary = "Asks one certain node of the cluster.",
     .since = "7.2.4",
     .complexity = "That of the command",
     .arguments = "node-id command arg? ...",
     .tips = "nondeterministic_output"},
    {.name = "torc.plan", .summary = "A container for what a change of the ring would move.", .since = "7.2.4",
     .complexity = "See each subcommand"},
    {.name = "torc.plan|help", .summary = "Lists the subcommands.", .since = "7.2.4", .complexity = "O(1)"},
    {.name = "torc.plan|join",
     .summary = "Tells what would move to a new node.",
     .since = "7.2.4",
     .complexity = "Grows with the number of nodes",
     .arguments = "vnodes:integer?"},
    {.name = "torc.plan|leave",
     .summary = "Tells what would move if a node were drained.",
     .since = "7.2.4",
     .complexity = "Grows with the number of nodes",
     .arguments = "node-id"},
    {.name = "torc.plan|replace",
     .summary = "Tells what a node in the place of another would receive.",
     .since = "7.2.4",
     .complexity = "Grows with the number of nodes",
     .arguments = "node-id"},
    {.name = "torc.repair",
     .summary = "Compares slots with their other replicas, exchanges what differs, and tells the hashes.",
     .since = "7.2.4",
     .complexity = "O(d) for d keys that differ",
     .arguments = "range:block?(first-slot:integer last-slot:integer)",
     .tips = "nondeterministic_output"},
    {.name = "torc.ring",
     .summary = "Tells the ring's epoch, the members' shares of it, and what is on the move.",
     .since = "7.2.4",
     .complexity = "Grows with the number of nodes and of slot ranges",
     .tips = "nondeterministic_output"},
    {.name = "torc.ring|coordinators",
     .summary = "Has one node decide about all keys, or each node about its share.",
     .since = "7.2.4",
     .complexity = "O(1)",
     .arguments = "who:oneof(one! all!)"},
    {.name = "torc.ring|create",
     .summary = "Founds a new cluster on a node that waits for its seeds.",
     .since = "7.2.4",
     .complexity = "O(1)",
     .arguments = "force!?"},
    {.name = "torc.ring|force-remove",
     .summary = "Takes a dead node out of the ring without a majority.",
     .since = "7.2.4",
     .complexity = "O(1)",
     .arguments = "node-id"},
    {.name = "torc.ring|help",
     .summary = "Lists the subcommands.",
     .since = "7.2.4",
     .complexity = "O(1)"},
    {.name = "torc.set",
     .summary = "Stores a value in place of those that a TORC.GET saw, and only those.",
     .since = "7.2.4",
     .complexity = "O(1)",
     .arguments = "key:key@0 value token=CONTEXT expiration:oneof?(seconds:integer=EX milliseconds:integer=PX "
                  "unix-time-seconds:unix-time=EXAT unix-time-milliseconds:unix-time=PXAT)"},
    {.name = "torc.siblings",
     .summary = "Counts the values that concurrent writes left.",
     .since = "7.2.4",
     .complexity = "O(v) for v values",
     .arguments = "key:key@0"},
    {.name = "torc.with",
     .summary = "Runs one command at other consistency levels.",
     .since = "7.2.4",
     .complexity = "That of the command",
     .arguments = "read-level=R? write-level=W? command argument?*"},
};
// clang-format on

}  // namespace docs_torc_cc
}  // namespace

std::span<const CommandDoc> torc_docs() {
    return docs_torc_cc::kDocs;
}

}  // namespace torc
