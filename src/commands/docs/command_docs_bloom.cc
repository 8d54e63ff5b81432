// The COMMAND DOCS of the commands on Bloom filters. command_docs.h explains the arguments' notation.
#include "commands/server/built_in_modules.h"

namespace torc {
namespace {
namespace docs_bloom_cc {

// clang-format off
constexpr CommandDoc kDocs[] = {
    {.name = "bf.add",
     .summary = "Puts one item into a Bloom filter, creating the filter with the default settings if needed.",
     .since = "1.0.0",
     .complexity = "O(l + h) for l layers and h hashes",
     .arguments = "key:key@0 item"},
    {.name = "bf.card",
     .summary = "Counts the items that a Bloom filter has accepted as new.",
     .since = "2.4.4",
     .complexity = "O(l) for l layers",
     .arguments = "key:key@0"},
    {.name = "bf.debug",
     .summary = "Describes each layer of a Bloom filter.",
     .since = "1.0.0",
     .complexity = "O(l) for l layers",
     .arguments = "key:key@0"},
    {.name = "bf.exists",
     .summary = "Tells whether a Bloom filter may have an item. A no is always right.",
     .since = "1.0.0",
     .complexity = "O(l + h) for l layers and h hashes",
     .arguments = "key:key@0 item"},
    {.name = "bf.info",
     .summary = "Reports a Bloom filter's capacity, size, layers, items and expansion, or one of these.",
     .since = "1.0.0",
     .complexity = "O(l) for l layers",
     .arguments = "key:key@0 single_value:oneof?(capacity! size! filters! items! expansion!)"},
    {.name = "bf.insert",
     .summary = "Puts items into a Bloom filter, creating the filter with the given settings if needed.",
     .since = "1.0.0",
     .complexity = "O(m (l + h)) for m items, l layers and h hashes",
     .arguments = "key:key@0 capacity:integer=CAPACITY? error:double=ERROR? expansion:integer=EXPANSION? "
                  "nocreate!? nonscaling!? items! item*"},
    {.name = "bf.loadchunk",
     .summary = "Writes one chunk from BF.SCANDUMP into a key. The first chunk creates the filter.",
     .since = "1.0.0",
     .complexity = "O(b) for b bytes",
     .arguments = "key:key@0 iterator:integer data"},
    {.name = "bf.madd",
     .summary = "Puts several items into a Bloom filter, as BF.ADD does with one.",
     .since = "1.0.0",
     .complexity = "O(m (l + h)) for m items, l layers and h hashes",
     .arguments = "key:key@0 item*"},
    {.name = "bf.mexists",
     .summary = "Tells for each of several items whether a Bloom filter may have it.",
     .since = "1.0.0",
     .complexity = "O(m (l + h)) for m items, l layers and h hashes",
     .arguments = "key:key@0 item*"},
    {.name = "bf.reserve",
     .summary = "Makes an empty Bloom filter for a given false-positive rate and number of items.",
     .since = "1.0.0",
     .complexity = "O(c) for a capacity of c items",
     .arguments = "key:key@0 error_rate:double capacity:integer expansion:integer=EXPANSION? nonscaling!?"},
    {.name = "bf.scandump",
     .summary = "Reads the next chunk of a Bloom filter, for BF.LOADCHUNK.",
     .since = "1.0.0",
     .complexity = "O(b) for b bytes, of which a chunk has up to 4 MB",
     .arguments = "key:key@0 iterator:integer"},
};
// clang-format on

}  // namespace docs_bloom_cc
}  // namespace

std::span<const CommandDoc> bloom_docs() {
    return docs_bloom_cc::kDocs;
}

}  // namespace torc
