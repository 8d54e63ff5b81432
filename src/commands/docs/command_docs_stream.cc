// What COMMAND DOCS tells about the commands on streams. The arguments' notation: command_docs.h.
#include "commands/docs/command_docs.h"

namespace torc {
namespace {
namespace docs_stream_cc {

// clang-format off
constexpr CommandDoc kDocs[] = {
    {.name = "xack",
     .summary = "Says that entries given to a consumer are done with.",
     .since = "5.0.0",
     .complexity = "O(1) for each message ID processed.",
     .arguments = "key:key@0 group id*"},
    {.name = "xackdel",
     .summary = "Acknowledges entries, and removes them from the stream.",
     .since = "8.2.0",
     .complexity = "O(1) for each entry ID processed.",
     .arguments = "key:key@0 group condition:oneof?(keepref! delref! acked!) ids:block=IDS(numids:integer id*)"},
    {.name = "xadd",
     .summary = "Adds an entry to a stream, which is made when the key does not exist.",
     .since = "5.0.0",
     .complexity = "O(1) when adding a new entry, O(N) when trimming where N being the number of entries "
                   "evicted.",
     .arguments = "key:key@0 nomkstream!?+6.2.0 trim:block?(strategy:oneof(maxlen! minid!+6.2.0) "
                  "operator:oneof?(equal!'=' approximately!'~') threshold count:integer=LIMIT?+6.2.0) "
                  "id_or_auto:oneof(auto_id!'*' id) field_value:block*(field value)",
     .tips = "nondeterministic_output",
     .history = "6.2.0 Added the `NOMKSTREAM` option, `MINID` trimming strategy and the `LIMIT` "
                "option.\n7.0.0 Added support for the `<ms>-*` explicit ID form."},
    {.name = "xautoclaim",
     .summary = "Gives entries that were left unacknowledged for long to another consumer.",
     .since = "6.2.0",
     .complexity = "O(1) if COUNT is small.",
     .arguments = "key:key@0 group consumer min-idle-time start count:integer=COUNT? justid!?",
     .tips = "nondeterministic_output",
     .history = "7.0.0 Added an element to the reply array, containing deleted entries the command "
                "cleared from the PEL"},
    {.name = "xclaim",
     .summary = "Gives certain unacknowledged entries to another consumer.",
     .since = "5.0.0",
     .complexity = "O(log N) with N being the number of messages in the PEL of the consumer group.",
     .arguments = "key:key@0 group consumer min-idle-time id* ms:integer=IDLE? unix-time-"
                  "milliseconds:unix-time=TIME? count:integer=RETRYCOUNT? force!? justid!? id=LASTID?",
     .tips = "nondeterministic_output"},
    {.name = "xdel",
     .summary = "Removes entries from a stream.",
     .since = "5.0.0",
     .complexity = "O(1) for each single item to delete in the stream, regardless of the stream size.",
     .arguments = "key:key@0 id*"},
    {.name = "xdelex",
     .summary = "Removes entries from a stream, with a say in consumer groups' references to them.",
     .since = "8.2.0",
     .complexity = "O(1) for each single item to delete in the stream, regardless of the stream size.",
     .arguments = "key:key@0 condition:oneof?(keepref! delref! acked!) ids:block=IDS(numids:integer id*)"},
    {.name = "xgroup",
     .summary = "Commands on consumer groups.",
     .since = "5.0.0",
     .complexity = "Depends on subcommand."},
    {.name = "xgroup|create",
     .summary = "Makes a consumer group.",
     .since = "5.0.0",
     .complexity = "O(1)",
     .arguments = "key:key@0 groupname id:oneof(id new_id!'$') mkstream!? entries_read:integer=ENTRIESREAD?",
     .history = "7.0.0 Added the `entries_read` named argument."},
    {.name = "xgroup|createconsumer",
     .summary = "Makes a consumer of a group.",
     .since = "6.2.0",
     .complexity = "O(1)",
     .arguments = "key:key@0 groupname consumername"},
    {.name = "xgroup|delconsumer",
     .summary = "Removes a consumer from a group.",
     .since = "5.0.0",
     .complexity = "O(1)",
     .arguments = "key:key@0 groupname consumername"},
    {.name = "xgroup|destroy",
     .summary = "Removes a consumer group.",
     .since = "5.0.0",
     .complexity = "O(N) where N is the number of entries in the group's pending entries list (PEL).",
     .arguments = "key:key@0 groupname"},
    {.name = "xgroup|help",
     .summary = "Lists the subcommands with what they do.",
     .since = "5.0.0",
     .complexity = "O(1)"},
    {.name = "xgroup|setid",
     .summary = "Has a consumer group go on from another place.",
     .since = "5.0.0",
     .complexity = "O(1)",
     .arguments = "key:key@0 groupname id:oneof(id new_id!'$') entries_read:integer=ENTRIESREAD?",
     .history = "7.0.0 Added the optional `entries_read` argument."},
    {.name = "xinfo",
     .summary = "Commands that show streams.",
     .since = "5.0.0",
     .complexity = "Depends on subcommand."},
    {.name = "xinfo|consumers",
     .summary = "Shows the consumers of a group.",
     .since = "5.0.0",
     .complexity = "O(1)",
     .arguments = "key:key@0 groupname",
     .tips = "nondeterministic_output"},
    {.name = "xinfo|groups",
     .summary = "Shows the consumer groups of a stream.",
     .since = "5.0.0",
     .complexity = "O(1)",
     .arguments = "key:key@0",
     .history = "7.0.0 Added the `entries-read` and `lag` fields"},
    {.name = "xinfo|help",
     .summary = "Lists the subcommands with what they do.",
     .since = "5.0.0",
     .complexity = "O(1)"},
    {.name = "xinfo|stream",
     .summary = "Shows a stream.",
     .since = "5.0.0",
     .complexity = "O(1)",
     .arguments = "key:key@0 full:block=FULL?(count:integer=COUNT?)",
     .history = "6.0.0 Added the `FULL` modifier.\n7.0.0 Added the `max-deleted-entry-id`, `entries-"
                "added`, `recorded-first-entry-id`, `entries-read` and `lag` fields"},
    {.name = "xlen",
     .summary = "Tells how many entries a stream has.",
     .since = "5.0.0",
     .complexity = "O(1)",
     .arguments = "key:key@0"},
    {.name = "xpending",
     .summary = "Shows entries that were given to consumers and not acknowledged.",
     .since = "5.0.0",
     .complexity = "O(N) with N being the number of elements returned, so asking for a small fixed number"
                   " of entries per call is O(1). O(M), where M is the total number of entries scanned "
                   "when used with the IDLE filter. When the command returns just the summary and the "
                   "list of consumers is small, it runs in O(1) time; otherwise, an additional O(N) time "
                   "for iterating every consumer.",
     .arguments = "key:key@0 group filters:block?(min-idle-time:integer=IDLE?+6.2.0 start end "
                  "count:integer consumer?)",
     .tips = "nondeterministic_output",
     .history = "6.2.0 Added the `IDLE` option and exclusive range intervals."},
    {.name = "xrange",
     .summary = "Tells the entries of a stream between two ids.",
     .since = "5.0.0",
     .complexity = "O(N) with N being the number of elements being returned. If N is constant (e.g. "
                   "always asking for the first 10 elements with COUNT), you can consider it O(1).",
     .arguments = "key:key@0 start end count:integer=COUNT?",
     .history = "6.2.0 Added exclusive ranges."},
    {.name = "xread",
     .summary = "Tells the entries behind certain ids, of several streams; waits for some if asked to.",
     .since = "5.0.0",
     .complexity = "For each stream mentioned: O(N) with N being the number of elements being returned, "
                   "it means that XREAD-ing with a fixed COUNT is O(1). Note that when the BLOCK option "
                   "is used, XADD will pay O(M) time in order to serve the M clients blocked on the "
                   "stream getting new data.",
     .arguments = "count:integer=COUNT? milliseconds:integer=BLOCK? streams:block=STREAMS(key:key@0* id*)"},
    {.name = "xreadgroup",
     .summary = "Gives entries to a consumer of a group; waits for some if asked to.",
     .since = "5.0.0",
     .complexity = "For each stream mentioned: O(M) with M being the number of elements returned. If M is"
                   " constant (e.g. always asking for the first 10 elements with COUNT), you can consider"
                   " it O(1). On the other side when XREADGROUP blocks, XADD will pay the O(N) time in "
                   "order to serve the N clients blocked on the stream getting new data.",
     .arguments = "group_consumer:block=GROUP(group consumer) count:integer=COUNT? "
                  "milliseconds:integer=BLOCK? min-idle-time:integer=CLAIM?+8.4.0 noack!? "
                  "streams:block=STREAMS(key:key@0* id*)"},
    {.name = "xrevrange",
     .summary = "Tells the entries of a stream between two ids, the last one first.",
     .since = "5.0.0",
     .complexity = "O(N) with N being the number of elements returned. If N is constant (e.g. always "
                   "asking for the first 10 elements with COUNT), you can consider it O(1).",
     .arguments = "key:key@0 end start count:integer=COUNT?",
     .history = "6.2.0 Added exclusive ranges."},
    {.name = "xsetid",
     .summary = "Sets the last id of a stream.",
     .since = "5.0.0",
     .complexity = "O(1)",
     .arguments = "key:key@0 last-id entries_added:integer=ENTRIESADDED?+7.0.0 "
                  "max_deleted_entry_id=MAXDELETEDID?+7.0.0",
     .history = "7.0.0 Added the `entries_added` and `max_deleted_entry_id` arguments."},
    {.name = "xtrim",
     .summary = "Removes the oldest entries of a stream.",
     .since = "5.0.0",
     .complexity = "O(N), with N being the number of evicted entries. Constant times are very small "
                   "however, since entries are organized in macro nodes containing multiple entries that "
                   "can be released with a single deallocation.",
     .arguments = "key:key@0 trim:block(strategy:oneof(maxlen! minid!+6.2.0) operator:oneof?(equal!'=' "
                  "approximately!'~') threshold count:integer=LIMIT?+6.2.0)",
     .tips = "nondeterministic_output",
     .history = "6.2.0 Added the `MINID` trimming strategy and the `LIMIT` option."},
};
// clang-format on

}  // namespace docs_stream_cc
}  // namespace

std::span<const CommandDoc> stream_docs() {
    return docs_stream_cc::kDocs;
}

}  // namespace torc
