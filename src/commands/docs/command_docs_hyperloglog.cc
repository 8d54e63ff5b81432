// What COMMAND DOCS tells about the commands on HyperLogLogs. The arguments' notation: command_docs.h.
#include "commands/docs/command_docs.h"

namespace torc {
namespace {
namespace docs_hyperloglog_cc {

// clang-format off
constexpr CommandDoc kDocs[] = {
    {.name = "pfadd",
     .summary = "Counts elements in a HyperLogLog, each once however often it comes.",
     .since = "2.8.9",
     .complexity = "O(1) to add every element.",
     .arguments = "key:key@0 element?*"},
    {.name = "pfcount",
     .summary = "Estimates how many different elements went into one or several HyperLogLogs.",
     .since = "2.8.9",
     .complexity = "O(1) with a very small average constant time when called with a single key. O(N) "
                   "with N being the number of keys, and much bigger constant times, when called "
                   "with multiple keys.",
     .arguments = "key:key@0*"},
    {.name = "pfmerge",
     .summary = "Merges several HyperLogLogs into one.",
     .since = "2.8.9",
     .complexity = "O(N) to merge N HyperLogLogs, but with high constant times.",
     .arguments = "destkey:key@0 sourcekey:key@1*"},
    {.name = "pfselftest",
     .summary = "Checks how the server handles HyperLogLogs.",
     .since = "2.8.9",
     .complexity = "N/A",
     .is_internal = true},
};
// clang-format on

}  // namespace docs_hyperloglog_cc
}  // namespace

std::span<const CommandDoc> hyperloglog_docs() {
    return docs_hyperloglog_cc::kDocs;
}

}  // namespace torc
