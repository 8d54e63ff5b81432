// The dispatcher's part in blind writes, which a node runs although it may have missed other writes of their
// keys (docs/internals/backing.md).
//
// Thread rule: the worker's thread, under the command's locks.
#pragma once

#include <algorithm>

#include "commands/call.h"
#include "keyspace/cells/cell_store.h"
#include "node/local/clients/client_core.h"
#include "node/local/core/worker_core.h"
#include "repl/paged/paged_cell.h"

namespace torc {

/// True if the write would empty a key or drop a field that looks expired, although other replicas may have
/// renewed it, or if a blind addition would rewrite a large filter whole. The write must then be routed
/// again, and read a majority first.
[[gnu::noinline]] inline bool finds_unmergeable_key(WorkerCore& worker, ClientCore& client) {
    const bool adds_blindly = client.cluster.attempt.adds_blindly;
    const auto is_unmergeable = [&worker, adds_blindly](const KeyRef& key) {
        const Record* const record = worker.run.store.lookup(0, key).record;
        if (record == nullptr) return false;
        const CellView view = CellView::of_valid(record->value());
        const CellFacts facts = cell_facts(key.bytes, view);
        return (facts.has_expiry && facts.due_ms <= worker.now_ms) ||
               (adds_blindly && is_too_large_for_blind_value(view));
    };
    if (std::ranges::none_of(worker.run.known, is_unmergeable)) return false;
    client.cluster.attempt = {};
    client.cluster.command.needs_majority = true;
    return true;
}

/// A transaction of blind writes may have both kinds. Members without backing would take the marks that these
/// writes store for a TTL.
[[gnu::noinline]] inline void mark_blind_write(WorkerCore& worker, const ClusterClient::Attempt& attempt,
                                               Call& call) {
    if (call.spec.blindness == nullptr || !worker.run.cells->cluster().promises.is_on()) return;
    const Blindness kind = call.spec.blindness(call.args);
    if (attempt.overwrites_blindly && kind == Blindness::overwrites)
        worker.run.blind = BlindWrite{.adds = false};
    if (attempt.adds_blindly && kind == Blindness::adds)
        call.blind = &worker.run.blind.emplace(BlindWrite{.at_ms = worker.now_ms});
}

}  // namespace torc
