// What COMMAND DOCS tells about the commands on sorted sets. The arguments' notation: command_docs.h.
#include "commands/docs/command_docs.h"

namespace torc {
namespace {
namespace docs_zset_cc {

// clang-format off
constexpr CommandDoc kDocs[] = {
    {.name = "bzmpop",
     .summary = "As ZMPOP, but waits for members.",
     .since = "7.0.0",
     .complexity = "O(K) + O(M*log(N)) where K is the number of provided keys, N being the number of "
                   "elements in the sorted set, and M being the number of elements popped.",
     .arguments = "timeout:double numkeys:integer key:key@0* where:oneof(min! max!) count:integer=COUNT?"},
    {.name = "bzpopmax",
     .summary = "Takes the member with the highest score out of the first sorted set that has any; waits "
                "for one.",
     .since = "5.0.0",
     .complexity = "O(log(N)) with N being the number of elements in the sorted set.",
     .arguments = "key:key@0* timeout:double",
     .history = "6.0.0 `timeout` is interpreted as a double instead of an integer."},
    {.name = "bzpopmin",
     .summary = "Takes the member with the lowest score out of the first sorted set that has any; waits "
                "for one.",
     .since = "5.0.0",
     .complexity = "O(log(N)) with N being the number of elements in the sorted set.",
     .arguments = "key:key@0* timeout:double",
     .history = "6.0.0 `timeout` is interpreted as a double instead of an integer."},
    {.name = "zadd",
     .summary = "Puts members with their scores into a sorted set; one that's there gets the new "
                "score.",
     .since = "1.2.0",
     .complexity = "O(log(N)) for each item added, where N is the number of elements in the sorted "
                   "set.",
     .arguments = "key:key@0 condition:oneof?+3.0.2(nx! xx!) comparison:oneof?+6.2.0(gt! lt!) "
                  "change!CH?+3.0.2 increment!INCR?+3.0.2 score_member:block*(score:double member)",
     .history = "2.4.0 Accepts multiple elements.\n"
                "3.0.2 Added the `XX`, `NX`, `CH` and `INCR` options.\n"
                "6.2.0 Added the `GT` and `LT` options."},
    {.name = "zcard",
     .summary = "Tells how many members a sorted set has.",
     .since = "1.2.0",
     .complexity = "O(1)",
     .arguments = "key:key@0"},
    {.name = "zcount",
     .summary = "Counts the members whose scores lie in a range.",
     .since = "2.0.0",
     .complexity = "O(log(N)) with N being the number of elements in the sorted set.",
     .arguments = "key:key@0 min:double max:double"},
    {.name = "zdiff",
     .summary = "Tells what the first sorted set has and none of the others.",
     .since = "6.2.0",
     .complexity = "O(L + (N-K)log(N)) worst case where L is the total number of elements in all the "
                   "sets, N is the size of the first set, and K is the size of the result set.",
     .arguments = "numkeys:integer key:key@0* withscores!?"},
    {.name = "zdiffstore",
     .summary = "Keeps in a key what the first sorted set has and none of the others.",
     .since = "6.2.0",
     .complexity = "O(L + (N-K)log(N)) worst case where L is the total number of elements in all the "
                   "sets, N is the size of the first set, and K is the size of the result set.",
     .arguments = "destination:key@0 numkeys:integer key:key@1*"},
    {.name = "zincrby",
     .summary = "Adds a number to a member's score; a missing member counts as 0.",
     .since = "1.2.0",
     .complexity = "O(log(N)) where N is the number of elements in the sorted set.",
     .arguments = "key:key@0 increment:integer member"},
    {.name = "zinter",
     .summary = "Tells the members that several sorted sets have in common.",
     .since = "6.2.0",
     .complexity = "O(N*K)+O(M*log(M)) worst case with N being the smallest input sorted set, K "
                   "being the number of input sorted sets and M being the number of elements in the "
                   "resulting sorted set.",
     .arguments = "numkeys:integer key:key@0* weight:integer=WEIGHTS?* "
                  "aggregate:oneof=AGGREGATE?(sum! min! max!) withscores!?"},
    {.name = "zintercard",
     .summary = "Counts the members that several sorted sets have in common.",
     .since = "7.0.0",
     .complexity = "O(N*K) worst case with N being the smallest input sorted set, K being the number "
                   "of input sorted sets.",
     .arguments = "numkeys:integer key:key@0* limit:integer=LIMIT?"},
    {.name = "zinterstore",
     .summary = "Keeps in a key the members that several sorted sets have in common.",
     .since = "2.0.0",
     .complexity = "O(N*K)+O(M*log(M)) worst case with N being the smallest input sorted set, K "
                   "being the number of input sorted sets and M being the number of elements in the "
                   "resulting sorted set.",
     .arguments = "destination:key@0 numkeys:integer key:key@1* weight:integer=WEIGHTS?* "
                  "aggregate:oneof=AGGREGATE?(sum! min! max!)"},
    {.name = "zlexcount",
     .summary = "Counts the members between two strings, where all scores are equal.",
     .since = "2.8.9",
     .complexity = "O(log(N)) with N being the number of elements in the sorted set.",
     .arguments = "key:key@0 min max"},
    {.name = "zmpop",
     .summary = "Takes members with the lowest or highest scores out of the first sorted set that "
                "has any.",
     .since = "7.0.0",
     .complexity = "O(K) + O(M*log(N)) where K is the number of provided keys, N being the number of "
                   "elements in the sorted set, and M being the number of elements popped.",
     .arguments = "numkeys:integer key:key@0* where:oneof(min! max!) count:integer=COUNT?"},
    {.name = "zmscore",
     .summary = "Tells the scores of several members.",
     .since = "6.2.0",
     .complexity = "O(N) where N is the number of members being requested.",
     .arguments = "key:key@0 member*"},
    {.name = "zpopmax",
     .summary = "Takes the members with the highest scores out of a sorted set.",
     .since = "5.0.0",
     .complexity = "O(log(N)*M) with N being the number of elements in the sorted set, and M being "
                   "the number of elements popped.",
     .arguments = "key:key@0 count:integer?"},
    {.name = "zpopmin",
     .summary = "Takes the members with the lowest scores out of a sorted set.",
     .since = "5.0.0",
     .complexity = "O(log(N)*M) with N being the number of elements in the sorted set, and M being "
                   "the number of elements popped.",
     .arguments = "key:key@0 count:integer?"},
    {.name = "zrandmember",
     .summary = "Tells members of a sorted set, drawn at random.",
     .since = "6.2.0",
     .complexity = "O(N) where N is the number of elements returned",
     .arguments = "key:key@0 options:block?(count:integer withscores!?)",
     .tips = "nondeterministic_output"},
    {.name = "zrange",
     .summary = "Tells the members in a range of ranks, scores or strings.",
     .since = "1.2.0",
     .complexity = "O(log(N)+M) with N being the number of elements in the sorted set and M the "
                   "number of elements returned.",
     .arguments = "key:key@0 start stop sortby:oneof?+6.2.0(byscore! bylex!) rev!?+6.2.0 "
                  "offset_count:block=LIMIT?+6.2.0(offset:integer count:integer) withscores!?",
     .history = "6.2.0 Added the `REV`, `BYSCORE`, `BYLEX` and `LIMIT` options."},
    {.name = "zrangebylex",
     .summary = "Tells the members between two strings, where all scores are equal.",
     .since = "2.8.9",
     .complexity = "O(log(N)+M) with N being the number of elements in the sorted set and M the "
                   "number of elements being returned. If M is constant (e.g. always asking for the "
                   "first 10 elements with LIMIT), you can consider it O(log(N)).",
     .arguments = "key:key@0 min max offset_count:block=LIMIT?(offset:integer count:integer)",
     .deprecated_since = "6.2.0",
     .replaced_by = "`ZRANGE` with the `BYLEX` argument"},
    {.name = "zrangebyscore",
     .summary = "Tells the members whose scores lie in a range.",
     .since = "1.0.5",
     .complexity = "O(log(N)+M) with N being the number of elements in the sorted set and M the "
                   "number of elements being returned. If M is constant (e.g. always asking for the "
                   "first 10 elements with LIMIT), you can consider it O(log(N)).",
     .arguments = "key:key@0 min:double max:double withscores!?+2.0.0 "
                  "offset_count:block=LIMIT?(offset:integer count:integer)",
     .history = "2.0.0 Added the `WITHSCORES` modifier.",
     .deprecated_since = "6.2.0",
     .replaced_by = "`ZRANGE` with the `BYSCORE` argument"},
    {.name = "zrangestore",
     .summary = "Keeps in a key the members in a range of another sorted set.",
     .since = "6.2.0",
     .complexity = "O(log(N)+M) with N being the number of elements in the sorted set and M the "
                   "number of elements stored into the destination key.",
     .arguments = "dst:key@0 src:key@1 min max sortby:oneof?(byscore! bylex!) rev!? "
                  "offset_count:block=LIMIT?(offset:integer count:integer)"},
    {.name = "zrank",
     .summary = "Tells a member's rank, counted from the lowest score.",
     .since = "2.0.0",
     .complexity = "O(log(N))",
     .arguments = "key:key@0 member withscore!?",
     .history = "7.2.0 Added the optional `WITHSCORE` argument."},
    {.name = "zrem",
     .summary = "Takes members out of a sorted set, which is deleted with its last one.",
     .since = "1.2.0",
     .complexity = "O(M*log(N)) with N being the number of elements in the sorted set and M the "
                   "number of elements to be removed.",
     .arguments = "key:key@0 member*",
     .history = "2.4.0 Accepts multiple elements."},
    {.name = "zremrangebylex",
     .summary = "Takes out the members between two strings, where all scores are equal.",
     .since = "2.8.9",
     .complexity = "O(log(N)+M) with N being the number of elements in the sorted set and M the "
                   "number of elements removed by the operation.",
     .arguments = "key:key@0 min max"},
    {.name = "zremrangebyrank",
     .summary = "Takes out the members in a range of ranks.",
     .since = "2.0.0",
     .complexity = "O(log(N)+M) with N being the number of elements in the sorted set and M the "
                   "number of elements removed by the operation.",
     .arguments = "key:key@0 start:integer stop:integer"},
    {.name = "zremrangebyscore",
     .summary = "Takes out the members whose scores lie in a range.",
     .since = "1.2.0",
     .complexity = "O(log(N)+M) with N being the number of elements in the sorted set and M the "
                   "number of elements removed by the operation.",
     .arguments = "key:key@0 min:double max:double"},
    {.name = "zrevrange",
     .summary = "Tells the members in a range of ranks, the highest score first.",
     .since = "1.2.0",
     .complexity = "O(log(N)+M) with N being the number of elements in the sorted set and M the "
                   "number of elements returned.",
     .arguments = "key:key@0 start:integer stop:integer withscores!?",
     .deprecated_since = "6.2.0",
     .replaced_by = "`ZRANGE` with the `REV` argument"},
    {.name = "zrevrangebylex",
     .summary = "Tells the members between two strings backwards, where all scores are equal.",
     .since = "2.8.9",
     .complexity = "O(log(N)+M) with N being the number of elements in the sorted set and M the "
                   "number of elements being returned. If M is constant (e.g. always asking for the "
                   "first 10 elements with LIMIT), you can consider it O(log(N)).",
     .arguments = "key:key@0 max min offset_count:block=LIMIT?(offset:integer count:integer)",
     .deprecated_since = "6.2.0",
     .replaced_by = "`ZRANGE` with the `REV` and `BYLEX` arguments"},
    {.name = "zrevrangebyscore",
     .summary = "Tells the members whose scores lie in a range, the highest first.",
     .since = "2.2.0",
     .complexity = "O(log(N)+M) with N being the number of elements in the sorted set and M the "
                   "number of elements being returned. If M is constant (e.g. always asking for the "
                   "first 10 elements with LIMIT), you can consider it O(log(N)).",
     .arguments = "key:key@0 max:double min:double withscores!? "
                  "offset_count:block=LIMIT?(offset:integer count:integer)",
     .history = "2.1.6 `min` and `max` can be exclusive.",
     .deprecated_since = "6.2.0",
     .replaced_by = "`ZRANGE` with the `REV` and `BYSCORE` arguments"},
    {.name = "zrevrank",
     .summary = "Tells a member's rank, counted from the highest score.",
     .since = "2.0.0",
     .complexity = "O(log(N))",
     .arguments = "key:key@0 member withscore!?",
     .history = "7.2.0 Added the optional `WITHSCORE` argument."},
    {.name = "zscan",
     .summary = "Walks the members and scores of a sorted set in steps.",
     .since = "2.8.0",
     .complexity = "O(1) for every call. O(N) for a complete iteration, including enough command "
                   "calls for the cursor to return back to 0. N is the number of elements inside the "
                   "collection..",
     .arguments = "key:key@0 cursor:integer pattern:pattern=MATCH? count:integer=COUNT?",
     .tips = "nondeterministic_output"},
    {.name = "zscore",
     .summary = "Tells a member's score.",
     .since = "1.2.0",
     .complexity = "O(1)",
     .arguments = "key:key@0 member"},
    {.name = "zunion",
     .summary = "Tells the members that any of several sorted sets has.",
     .since = "6.2.0",
     .complexity = "O(N)+O(M*log(M)) with N being the sum of the sizes of the input sorted sets, and "
                   "M being the number of elements in the resulting sorted set.",
     .arguments = "numkeys:integer key:key@0* weight:integer=WEIGHTS?* "
                  "aggregate:oneof=AGGREGATE?(sum! min! max!) withscores!?"},
    {.name = "zunionstore",
     .summary = "Keeps in a key the members that any of several sorted sets has.",
     .since = "2.0.0",
     .complexity = "O(N)+O(M log(M)) with N being the sum of the sizes of the input sorted sets, and "
                   "M being the number of elements in the resulting sorted set.",
     .arguments = "destination:key@0 numkeys:integer key:key@1* weight:integer=WEIGHTS?* "
                  "aggregate:oneof=AGGREGATE?(sum! min! max!)"},
};
// clang-format on

}  // namespace docs_zset_cc
}  // namespace

std::span<const CommandDoc> zset_docs() {
    return docs_zset_cc::kDocs;
}

}  // namespace torc
