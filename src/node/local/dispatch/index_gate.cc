#include "node/local/dispatch/index_gate.h"

#include <algorithm>
#include <vector>

#include "keyspace/indexing/indexer.h"
#include "node/local/core/node_core.h"
#include "node/local/core/worker_core.h"
#include "node/local/dispatch/command_keys.h"

namespace torc {
namespace {

constexpr std::string_view kIndexesAreFull =
    "OOM command not allowed when the search indexes that cover the key have filled their share of "
    "'maxmemory'.";

bool names_covered_key(const GateInput& in, const CommandSpec& spec, Args args) {
    const std::shared_ptr<const IndexSet> indexes = in.node.indexer->current();
    return holds_for_any_key(in.worker, in.node.clients.core_of(in.client), spec, args,
                             [&](DbId db, std::string_view key) { return db == 0 && indexes->covers(key); });
}

bool adds_to_index(const GateInput& in, const CommandSpec& spec, Args args) {
    if ((spec.flags & kDenyOom) == 0 && !runs_script(spec)) return false;
    if (!names_covered_key(in, spec, args)) return false;
    in.worker.has_no_room |= runs_script(spec);
    return !runs_script(spec);
}

}  // namespace

/// What other nodes and a followed server have accepted must be stored.
bool spares_full_indexes(const GateInput& in, std::string& why) {
    if ((in.spec.flags & kInternal) != 0 || in.client.source_epoch != 0) return true;
    const auto adds = [&](const QueuedCommand& queued) {
        const std::vector<std::string_view> words(queued.words.begin(), queued.words.end());
        return (queued.spec->flags & kDenyOom) != 0 && names_covered_key(in, *queued.spec, words);
    };
    if (!(runs_queue(in.spec) ? std::ranges::any_of(in.client.queue, adds)
                              : adds_to_index(in, in.spec, in.args)))
        return true;
    why = kIndexesAreFull;
    return false;
}

}  // namespace torc
