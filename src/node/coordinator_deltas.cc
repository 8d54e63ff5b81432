// Writes that come as deltas (repl/cell_delta.h), taken without an executor. Those of one shard that follow
// each other share a frame of the log, as a client's commands do: a head is written once for them all.
#include <boost/container/small_vector.hpp>

#include "keyspace/cell_keyspace.h"
#include "keyspace/internal_commands.h"
#include "node/coordinator.h"
#include "node/coordinator_link.h"
#include "node/serve_waits.h"
#include "node/worker_core.h"

namespace torc {
namespace {

std::optional<MergeMessage> write_with_deltas(const BusFrameReader::Message& message) {
    auto merge = message.kind == BusKind::merge ? decode_merge(message.body) : std::nullopt;
    if (merge && (merge->reason != MergeReason::write || !has_deltas(merge->changes))) merge.reset();
    return merge;
}

}  // namespace

size_t Coordinator::take_deltas(Link& link, uint64_t epoch, std::span<const Arrived> messages) {
    auto merge = write_with_deltas(messages.front().message);
    if (!merge || link.is_fenced) return 0;
    std::string_view changes = merge->changes;
    const ShardId shard = key_ref(next_change(changes)->key, messages.front().key).shard();
    // Deltas of one key build on each other: none overtakes another that has to wait.
    const auto& executor = link.executors[shard % kExecutorsPerLink];
    if ((executor != nullptr && executor->has_work()) ||
        verdict(link, epoch, MergeReason::write) != BusStatus::done || !may_run_directly(shard, true))
        return 0;
    worker_.run.now_ms = worker_.now_ms;
    worker_.run.store.begin(worker_.batch, worker_.now_ms);
    boost::container::small_vector<uint64_t, 64> taken;
    while (merge && join_at_hand(shard, messages[taken.size()].key, merge->changes)) {
        taken.push_back(merge->op);
        merge =
            taken.size() < messages.size() ? write_with_deltas(messages[taken.size()].message) : std::nullopt;
    }
    worker_.run.store.commit(worker_.batch);
    if (!worker_.run.ready.empty()) serve_waits_later(worker_);
    for (const uint64_t op : taken) acknowledge_merge(link, epoch, shard, {op, MergeReason::write, {}});
    return taken.size();
}

/// Into the open batch. False when anything is in the way: an executor waits for it then, or says what's
/// wrong.
bool Coordinator::join_at_hand(ShardId shard, const KeyRef& ahead, std::string_view changes) {
    if (plan(shard, copies_of(changes)).self < 0) return false;
    RunningCommand& run = worker_.run;
    run.known.clear();
    pairs_.clear();
    while (const auto change = next_change(changes)) {
        const KeyRef key = key_ref(change->key, ahead);
        if (key.shard() != shard || !change_refusal(change->cell, worker_.now_ms).empty() ||
            run.look_up(0, key).state == Lookup::State::cold)
            return false;
        run.known.push_back(key);
        pairs_.push_back(change->key);
        pairs_.push_back(change->cell);
    }
    auto& keys = static_cast<CellKeyspace&>(*worker_.keyspaces[0]);
    run.store.go_on(worker_.batch);
    keys.begin();
    bool joined = false;
    try {
        joined = changes.empty() && keys.merge_all(pairs_);
    } catch (const PageIsCold&) {
        run.pages.wanted.clear();
    } catch (const PageIsDamaged&) {
        run.pages.wanted.clear();
    }
    run.pages.drop();
    keys.finish();
    return joined;
}

}  // namespace torc
