#include "node/replica/direct_merger.h"

#include <boost/container/small_vector.hpp>
#include <string>

#include "base/prefetch.h"
#include "keyspace/cells/internal_commands.h"
#include "keyspace/cells/merge_guard.h"
#include "repl/cell/unseen_writes.h"
#include "repl/paged/delta_replay.h"

namespace torc {
namespace {

std::optional<MergeMessage> write_with_deltas(const BusFrameReader::Message& message, size_t max_bytes) {
    auto merge = message.kind == BusKind::merge ? decode_merge(message.body) : std::nullopt;
    if (merge && (merge->reason != MergeReason::write || !merge->author.empty() ||
                  merge->changes.size() > max_bytes || !has_deltas(merge->changes)))
        merge.reset();
    return merge;
}

}  // namespace

/// Fills cells_ and the running command's known keys. False if a key or a cell needs an executor.
inline bool DirectMerger::look_up_cells(const KeyRef& first, std::string_view changes) {
    RunningCommand& run = peers_.local.run();
    run.known.clear();
    run.next_known = 0;
    cells_.clear();
    const MergeGuard guard(peers_.cluster, *run.topology);
    while (const auto change = next_change(changes)) {
        const KeyRef key = hash_key(run.store, change->key, first);
        if (key.shard() != first.shard() || run.look_up(0, key).state == Lookup::State::cold) return false;
        const std::string_view local =
            run.found.record == nullptr ? std::string_view() : run.found.record->value();
        if (is_paged_cell(local) || guard.refuses(key.bytes)) return false;
        prefetch_rest(local);
        const auto cell = CellView::parse(change->cell);
        if (!cell || !cell_refusal(cell, peers_.local.wall_ms(), local).empty()) return false;
        run.known.push_back(key);
        cells_.push_back(*cell);
    }
    return changes.empty();
}

bool DirectMerger::merge_cells(const Sender& from, const KeyRef& first, const MergeMessage& message) {
    const LocalReplica& local = peers_.local;
    if (!local.try_lock(first.shard(), true) || !look_up_cells(first, message.changes)) return false;
    RunningCommand& run = local.run();
    CellKeyspace& keys = local.cells();
    run.now_ms = local.wall_ms();
    run.store.begin(run.batch, run.now_ms);
    keys.begin();
    std::string unseen;
    for (size_t i = 0; i < cells_.size(); ++i) {
        // A cell that is taken as it is has seen all that was here.
        if (__builtin_expect(keys.merge(run.known[i], cells_[i]) == Merged::taken, 1)) continue;
        append_unseen_writes(unseen, keys.cell(run.known[i].bytes), cells_[i].bytes(),
                             acks_.actor_of(from.link.peer));
    }
    keys.finish();
    run.store.commit(run.batch);
    if (__builtin_expect(!run.ready.empty(), 0)) local.wake_blocked();
    acks_.acknowledge(from, first.shard(), message,
                      !unseen.empty() && acks_.is_concurrent(from.link, unseen, message));
    return true;
}

DirectMerger::Served DirectMerger::merge_deltas(const Sender& from,
                                                std::span<const ArrivedMessage> messages) {
    const size_t max_bytes = peers_.cluster.max_direct_delta_bytes;
    auto merge = write_with_deltas(messages.front().message, max_bytes);
    if (!merge || from.link.standing.is_below_gc_epoch) return {};
    const LocalReplica& local = peers_.local;
    RunningCommand& run = local.run();
    std::string_view changes = merge->changes;
    const ShardId shard = hash_key(run.store, next_change(changes)->key, messages.front().key).shard();
    // The deltas of a key build on each other, so none may overtake one that waits in an executor.
    const BusExecutor* const executor = peers_.executors.find(from.link, shard);
    if ((executor != nullptr && executor->has_work()) ||
        peers_.fencing.verdict(from.link, from.epoch, MergeReason::write) != BusStatus::done ||
        !local.try_lock(shard, true))
        return {};
    run.now_ms = local.wall_ms();
    run.store.begin(run.batch, run.now_ms);
    boost::container::small_vector<uint64_t, 64> ops;
    bool has_receipts = false;
    while (merge && collect_deltas(shard, messages[ops.size()].key, merge->changes)) {
        const size_t merged = ops.size();
        const MergeMessage first = *merge;
        do {
            ops.push_back(merge->op);
            has_receipts |= !merge->receipt.empty();
            merge = ops.size() < messages.size() ? write_with_deltas(messages[ops.size()].message, max_bytes)
                                                 : std::nullopt;
        } while (merge && merge->seen == first.seen && add_deltas_of_same_key(merge->changes));
        if (apply_deltas() && !are_deltas_concurrent(from.link, first)) continue;
        ops.resize(merged);  // an executor applies them again, and gives the answer
        break;
    }
    run.store.commit(run.batch);
    if (!run.ready.empty()) local.wake_blocked();
    for (const uint64_t op : ops) acks_.acknowledge(from, shard, {op, MergeReason::write, {}});
    return {ops.size(), has_receipts};
}

/// Fills deltas_ and the running command's known keys. False if one of them needs an executor.
bool DirectMerger::collect_deltas(ShardId shard, const KeyRef& hashed, std::string_view changes) {
    if (peers_.plans.plan(shard, peers_.plans.copies_of(changes)).self < 0) return false;
    RunningCommand& run = peers_.local.run();
    run.known.clear();
    deltas_.clear();
    const MergeGuard guard(peers_.cluster, *run.topology);
    while (const auto change = next_change(changes)) {
        const KeyRef key = hash_key(run.store, change->key, hashed);
        if (key.shard() != shard || guard.refuses(key.bytes) ||
            !change_refusal(change->cell, run.now_ms).empty() ||
            run.look_up(0, key).state == Lookup::State::cold)
            return false;
        run.known.push_back(key);
        deltas_.push_back(change->key);
        deltas_.push_back(change->cell);
    }
    return changes.empty();
}

/// Adds the changes to deltas_ if all are valid deltas of its first key.
bool DirectMerger::add_deltas_of_same_key(std::string_view changes) {
    const size_t before = deltas_.size();
    // After one run of deltas is stored, the next run of the same merge would read cold pages on this thread.
    if (before >= 2 * kLongestDeltaRun) return false;
    while (!changes.empty()) {
        const auto change = next_change(changes);
        if (!change || change->key != deltas_[0] || !is_delta(change->cell) ||
            !change_refusal(change->cell, peers_.local.wall_ms()).empty()) {
            deltas_.resize(before);
            return false;
        }
        deltas_.push_back(change->key);
        deltas_.push_back(change->cell);
    }
    return true;
}

/// Applies deltas_ in the open batch. After a failure some may be applied; applying them again is harmless.
bool DirectMerger::apply_deltas() {
    RunningCommand& run = peers_.local.run();
    CellKeyspace& keys = peers_.local.cells();
    run.store.go_on(run.batch);
    keys.begin();
    bool applied = false;
    try {
        applied = keys.merge_all(deltas_);
    } catch (const PageIsCold&) {
        run.pages.wanted.clear();
    } catch (const PageIsDamaged&) {
        run.pages.wanted.clear();
    }
    run.pages.drop();
    keys.finish();
    return applied;
}

bool DirectMerger::are_deltas_concurrent(const PeerLink& link, const MergeMessage& message) const {
    const ActorId writer = acks_.actor_of(link.peer);
    std::string unseen;
    for (size_t i = 0; i < deltas_.size(); i += 2) {
        const bool is_repeated = i != 0 && deltas_[i] == deltas_[i - 2];
        if (!is_repeated)
            append_unseen_writes(unseen, peers_.local.cells().cell(deltas_[i]), deltas_[i + 1], writer);
    }
    return acks_.is_concurrent(link, unseen, message);
}

}  // namespace torc
