// What COMMAND DOCS tells about the commands on lists. The arguments' notation: command_docs.h.
#include "commands/docs/command_docs.h"

namespace torc {
namespace {
namespace docs_list_cc {

// clang-format off
constexpr CommandDoc kDocs[] = {
    {.name = "blmove",
     .summary = "As LMOVE, but waits for an element.",
     .since = "6.2.0",
     .complexity = "O(1)",
     .arguments = "source:key@0 destination:key@1 wherefrom:oneof(left! right!) whereto:oneof(left! right!) timeout:double"},
    {.name = "blmpop",
     .summary = "As LMPOP, but waits for elements.",
     .since = "7.0.0",
     .complexity = "O(N+M) where N is the number of provided keys and M is the number of elements returned.",
     .arguments = "timeout:double numkeys:integer key:key@0* where:oneof(left! right!) count:integer=COUNT?"},
    {.name = "blpop",
     .summary = "Takes the first element off the first of several lists that has any; waits for one.",
     .since = "2.0.0",
     .complexity = "O(N) where N is the number of provided keys.",
     .arguments = "key:key@0* timeout:double",
     .history = "6.0.0 `timeout` is interpreted as a double instead of an integer."},
    {.name = "brpop",
     .summary = "Takes the last element off the first of several lists that has any; waits for one.",
     .since = "2.0.0",
     .complexity = "O(N) where N is the number of provided keys.",
     .arguments = "key:key@0* timeout:double",
     .history = "6.0.0 `timeout` is interpreted as a double instead of an integer."},
    {.name = "brpoplpush",
     .summary = "As RPOPLPUSH, but waits for an element.",
     .since = "2.2.0",
     .complexity = "O(1)",
     .arguments = "source:key@0 destination:key@1 timeout:double",
     .history = "6.0.0 `timeout` is interpreted as a double instead of an integer.",
     .deprecated_since = "6.2.0",
     .replaced_by = "`BLMOVE` with the `RIGHT` and `LEFT` arguments"},
    {.name = "lindex",
     .summary = "Tells the element of a list at an index.",
     .since = "1.0.0",
     .complexity = "O(N) where N is the number of elements to traverse to get to the element at index. "
                   "This makes asking for the first or the last element of the list O(1).",
     .arguments = "key:key@0 index:integer"},
    {.name = "linsert",
     .summary = "Puts an element before or after the first one that equals the pivot.",
     .since = "2.2.0",
     .complexity = "O(N) where N is the number of elements to traverse before seeing the value pivot. "
                   "This means that inserting somewhere on the left end on the list (head) can be "
                   "considered O(1) and inserting somewhere on the right end (tail) is O(N).",
     .arguments = "key:key@0 where:oneof(before! after!) pivot element"},
    {.name = "llen",
     .summary = "Tells how many elements a list has.",
     .since = "1.0.0",
     .complexity = "O(1)",
     .arguments = "key:key@0"},
    {.name = "lmove",
     .summary = "Takes an element off one end of a list, puts it on an end of another and tells it.",
     .since = "6.2.0",
     .complexity = "O(1)",
     .arguments = "source:key@0 destination:key@1 wherefrom:oneof(left! right!) whereto:oneof(left! "
                  "right!)"},
    {.name = "lmpop",
     .summary = "Takes elements off the first of several lists that has any.",
     .since = "7.0.0",
     .complexity = "O(N+M) where N is the number of provided keys and M is the number of elements "
                   "returned.",
     .arguments = "numkeys:integer key:key@0* where:oneof(left! right!) count:integer=COUNT?"},
    {.name = "lpop",
     .summary = "Takes elements off the left end of a list and tells them.",
     .since = "1.0.0",
     .complexity = "O(N) where N is the number of elements returned",
     .arguments = "key:key@0 count:integer?+6.2.0",
     .history = "6.2.0 Added the `count` argument."},
    {.name = "lpos",
     .summary = "Tells at which indexes a list has an element.",
     .since = "6.0.6",
     .complexity = "O(N) where N is the number of elements in the list, for the average case. When "
                   "searching for elements near the head or the tail of the list, or when the MAXLEN "
                   "option is provided, the command may run in constant time.",
     .arguments = "key:key@0 element rank:integer=RANK? num-matches:integer=COUNT? len:integer=MAXLEN?"},
    {.name = "lpush",
     .summary = "Puts elements on the left end of a list, which is made when the key does not exist.",
     .since = "1.0.0",
     .complexity = "O(1) for each element added, so O(N) to add N elements when the command is called "
                   "with multiple arguments.",
     .arguments = "key:key@0 element*",
     .history = "2.4.0 Accepts multiple `element` arguments."},
    {.name = "lpushx",
     .summary = "Puts elements on the left end of a list that exists.",
     .since = "2.2.0",
     .complexity = "O(1) for each element added, so O(N) to add N elements when the command is called "
                   "with multiple arguments.",
     .arguments = "key:key@0 element*",
     .history = "4.0.0 Accepts multiple `element` arguments."},
    {.name = "lrange",
     .summary = "Tells a range of the elements of a list.",
     .since = "1.0.0",
     .complexity = "O(S+N) where S is the distance of start offset from HEAD for small lists, from "
                   "nearest end (HEAD or TAIL) for large lists; and N is the number of elements in the "
                   "specified range.",
     .arguments = "key:key@0 start:integer stop:integer"},
    {.name = "lrem",
     .summary = "Removes elements that equal a value from a list.",
     .since = "1.0.0",
     .complexity = "O(N+M) where N is the length of the list and M is the number of elements removed.",
     .arguments = "key:key@0 count:integer element"},
    {.name = "lset",
     .summary = "Replaces the element of a list at an index.",
     .since = "1.0.0",
     .complexity = "O(N) where N is the length of the list. Setting either the first or the last element "
                   "of the list is O(1).",
     .arguments = "key:key@0 index:integer element"},
    {.name = "ltrim",
     .summary = "Removes all elements of a list outside of a range.",
     .since = "1.0.0",
     .complexity = "O(N) where N is the number of elements to be removed by the operation.",
     .arguments = "key:key@0 start:integer stop:integer"},
    {.name = "rpop",
     .summary = "Takes elements off the right end of a list and tells them.",
     .since = "1.0.0",
     .complexity = "O(N) where N is the number of elements returned",
     .arguments = "key:key@0 count:integer?+6.2.0",
     .history = "6.2.0 Added the `count` argument."},
    {.name = "rpoplpush",
     .summary = "Takes the last element off a list, puts it on the left end of another and tells it.",
     .since = "1.2.0",
     .complexity = "O(1)",
     .arguments = "source:key@0 destination:key@1",
     .deprecated_since = "6.2.0",
     .replaced_by = "`LMOVE` with the `RIGHT` and `LEFT` arguments"},
    {.name = "rpush",
     .summary = "Puts elements on the right end of a list, which is made when the key does not exist.",
     .since = "1.0.0",
     .complexity = "O(1) for each element added, so O(N) to add N elements when the command is called "
                   "with multiple arguments.",
     .arguments = "key:key@0 element*",
     .history = "2.4.0 Accepts multiple `element` arguments."},
    {.name = "rpushx",
     .summary = "Puts elements on the right end of a list that exists.",
     .since = "2.2.0",
     .complexity = "O(1) for each element added, so O(N) to add N elements when the command is called "
                   "with multiple arguments.",
     .arguments = "key:key@0 element*",
     .history = "4.0.0 Accepts multiple `element` arguments."},
};
// clang-format on

}  // namespace docs_list_cc
}  // namespace

std::span<const CommandDoc> list_docs() {
    return docs_list_cc::kDocs;
}

}  // namespace torc
