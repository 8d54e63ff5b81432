// What COMMAND DOCS tells about the commands on sets. The arguments' notation: command_docs.h.
#include "commands/docs/collection_docs.h"

namespace torc {
namespace {
namespace docs_set_cc {

// clang-format off
constexpr CommandDoc kDocs[] = {
    {.name = "sadd",
     .summary = "Adds members to a set, which is made when the key doesn't exist.",
     .since = "1.0.0",
     .complexity = "O(1) for each element added, so O(N) to add N elements when the command is called "
                   "with multiple arguments.",
     .arguments = "key:key@0 member*",
     .history = "2.4.0 Takes several members."},
    {.name = "scard",
     .summary = "Tells how many members a set has.",
     .since = "1.0.0",
     .complexity = "O(1)",
     .arguments = "key:key@0"},
    {.name = "sdiff",
     .summary = "Tells the members of the first set that no other has.",
     .since = "1.0.0",
     .complexity = "O(N) where N is the total number of elements in all given sets.",
     .arguments = "key:key@0*",
     .tips = "nondeterministic_output_order"},
    {.name = "sdiffstore",
     .summary = "Stores the members of the first set that no other has.",
     .since = "1.0.0",
     .complexity = "O(N) where N is the total number of elements in all given sets.",
     .arguments = "destination:key@0 key:key@1*"},
    {.name = "sinter",
     .summary = "Tells the members that all of several sets have.",
     .since = "1.0.0",
     .complexity = "O(N*M) worst case where N is the cardinality of the smallest set and M is the number "
                   "of sets.",
     .arguments = "key:key@0*",
     .tips = "nondeterministic_output_order"},
    {.name = "sintercard",
     .summary = "Tells how many members all of several sets have.",
     .since = "7.0.0",
     .complexity = "O(N*M) worst case where N is the cardinality of the smallest set and M is the number "
                   "of sets.",
     .arguments = "numkeys:integer key:key@0* limit:integer=LIMIT?"},
    {.name = "sinterstore",
     .summary = "Stores the members that all of several sets have.",
     .since = "1.0.0",
     .complexity = "O(N*M) worst case where N is the cardinality of the smallest set and M is the number "
                   "of sets.",
     .arguments = "destination:key@0 key:key@1*"},
    {.name = "sismember",
     .summary = "Tells whether a set has a member.",
     .since = "1.0.0",
     .complexity = "O(1)",
     .arguments = "key:key@0 member"},
    {.name = "smembers",
     .summary = "Tells all members of a set.",
     .since = "1.0.0",
     .complexity = "O(N) where N is the set cardinality.",
     .arguments = "key:key@0",
     .tips = "nondeterministic_output_order"},
    {.name = "smismember",
     .summary = "Tells of several members whether a set has them.",
     .since = "6.2.0",
     .complexity = "O(N) where N is the number of elements being checked for membership",
     .arguments = "key:key@0 member*"},
    {.name = "smove",
     .summary = "Moves a member from one set to another.",
     .since = "1.0.0",
     .complexity = "O(1)",
     .arguments = "source:key@0 destination:key@1 member"},
    {.name = "spop",
     .summary = "Takes members chosen by chance out of a set.",
     .since = "1.0.0",
     .complexity = "Without the count argument O(1), otherwise O(N) where N is the value of the passed "
                   "count.",
     .arguments = "key:key@0 count:integer?+3.2.0",
     .tips = "nondeterministic_output",
     .history = "3.2.0 Can take several members."},
    {.name = "srandmember",
     .summary = "Tells members of a set chosen by chance.",
     .since = "1.0.0",
     .complexity = "Without the count argument O(1), otherwise O(N) where N is the absolute value of the "
                   "passed count.",
     .arguments = "key:key@0 count:integer?+2.6.0",
     .tips = "nondeterministic_output",
     .history = "2.6.0 Can tell several members."},
    {.name = "srem",
     .summary = "Removes members from a set; without members the key goes.",
     .since = "1.0.0",
     .complexity = "O(N) where N is the number of members to be removed.",
     .arguments = "key:key@0 member*",
     .history = "2.4.0 Takes several members."},
    {.name = "sscan",
     .summary = "Walks the members of a set in steps.",
     .since = "2.8.0",
     .complexity = "O(1) for every call. O(N) for a complete iteration, including enough command calls "
                   "for the cursor to return back to 0. N is the number of elements inside the "
                   "collection..",
     .arguments = "key:key@0 cursor:integer pattern:pattern=MATCH? count:integer=COUNT?",
     .tips = "nondeterministic_output"},
    {.name = "sunion",
     .summary = "Tells the members that any of several sets has.",
     .since = "1.0.0",
     .complexity = "O(N) where N is the total number of elements in all given sets.",
     .arguments = "key:key@0*",
     .tips = "nondeterministic_output_order"},
    {.name = "sunionstore",
     .summary = "Stores the members that any of several sets has.",
     .since = "1.0.0",
     .complexity = "O(N) where N is the total number of elements in all given sets.",
     .arguments = "destination:key@0 key:key@1*"},
};
// clang-format on

}  // namespace docs_set_cc
}  // namespace

std::span<const CommandDoc> set_docs() {
    return docs_set_cc::kDocs;
}

}  // namespace torc
