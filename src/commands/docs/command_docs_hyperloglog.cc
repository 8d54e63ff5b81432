// COMMAND DOCS for HyperLogLogs. command_docs.h explains the notation.
#include "commands/docs/command_docs.h"

namespace torc {
namespace {
namespace docs_hyperloglog_cc {

// clang-format off
constexpr CommandDoc kDocs[] = {
    {.name = "pfadd",
     .summary = "Adds elements to a HyperLogLog, which counts each distinct element once.",
     .since = "2.8.9",
     .complexity = "O(m) for m elements",
     .arguments = "key:key@0 element?*"},
    {.name = "pfcount",
     .summary = "Estimates how many different elements went into one or several HyperLogLogs.",
     .since = "2.8.9",
     .complexity = "O(k) for k keys, each with 16384 registers",
     .arguments = "key:key@0*"},
    {.name = "pfmerge",
     .summary = "Merges several HyperLogLogs into one.",
     .since = "2.8.9",
     .complexity = "O(k) for k keys, each with 16384 registers",
     .arguments = "destkey:key@0 sourcekey:key@1*"},
    {.name = "pfselftest",
     .summary = "Runs a self-test of the HyperLogLog code.",
     .since = "2.8.9",
     .complexity = "A fixed amount of work",
     .is_internal = true},
};
// clang-format on

}  // namespace docs_hyperloglog_cc
}  // namespace

std::span<const CommandDoc> hyperloglog_docs() {
    return docs_hyperloglog_cc::kDocs;
}

}  // namespace torc
