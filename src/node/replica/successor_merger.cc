#include "node/replica/successor_merger.h"

#include "base/prefetch.h"
#include "keyspace/cells/merge_guard.h"
#include "repl/cell/cell_edit.h"

namespace torc {
namespace {

/// This bounds the scratch buffer. A larger write would gain nothing by the short path.
constexpr size_t kLargestSuccessor = size_t{16} << 10;

/// Nothing unless there is exactly one.
std::optional<Change> only_change(std::string_view changes) {
    const auto change = changes.size() <= kLargestSuccessor ? next_change(changes) : std::nullopt;
    return changes.empty() ? change : std::nullopt;
}

bool is_plain_or_tombstone(std::string_view cell) {
    return read_plain(cell) || read_plain_tombstone(cell);
}

}  // namespace

/// Locks the key's shard and sets `record`, to null if the key is absent. False if the write would have to
/// wait, wouldn't count, or isn't for this node.
inline bool SuccessorMerger::lock_and_find(const Sender& from, const KeyRef& key, Record*& record) {
    const LocalReplica& local = peers_.local;
    if (from.link.standing.is_below_gc_epoch ||
        peers_.plans.plan(key.shard(), peers_.cluster.placement.copies(key.bytes)).self < 0 ||
        !local.try_lock(key.shard(), true))
        return false;
    // The shard stays locked from this verdict until the write is stored.
    if (peers_.fencing.verdict(from.link, from.epoch, MergeReason::write) != BusStatus::done ||
        MergeGuard(peers_.cluster, *local.run().topology).refuses(key.bytes))
        return false;
    const Lookup found = local.store().lookup(0, key);
    record = found.record;
    return found.state != Lookup::State::cold;
}

/// Stores next_, unless its stamp lies in the far future.
inline bool SuccessorMerger::store(const Sender& from, uint64_t op, const KeyRef& key, Record* old,
                                   const CellView* before) {
    const LocalReplica& local = peers_.local;
    const CellView cell = CellView::of_valid(next_);
    if (!StampClock::acceptable(cell.newest(), local.wall_ms())) return false;
    RunningCommand& run = local.run();
    run.now_ms = local.wall_ms();
    run.store.begin(run.batch, run.now_ms);
    local.cells().take_successor(key, old, before, cell);
    run.store.commit(run.batch);
    const Lsn lsn = run.store.shard_lsn(key.shard());
    if (__builtin_expect(!run.ready.empty(), 0)) local.wake_blocked();
    if (op == 0) return true;
    if (const BusStatus status =
            peers_.fencing.final_verdict(from.link, from.epoch, MergeReason::write, key.shard());
        status == BusStatus::done)
        answers_.send_when_logged(from.link, {.lsn = lsn, .link = from.link.number, .op = op});
    else
        append_message(peers_.links.frame_of(from.link), AckMessage{op, status});
    return true;
}

bool SuccessorMerger::merge(const Sender& from, const MergeMessage& message, const KeyRef& hashed) {
    if (message.reason != MergeReason::write || !message.author.empty()) return false;
    const auto change = only_change(message.changes);
    if (!change || !is_plain_or_tombstone(change->cell)) return false;
    const KeyRef key = hash_key(peers_.local.store(), change->key, hashed);
    Record* old = nullptr;
    if (!lock_and_find(from, key, old)) return false;
    const std::string_view mine = old == nullptr ? std::string_view() : old->value();
    if (old != nullptr && !is_plain_or_tombstone(mine)) return false;
    return merge_cells(next_, mine, change->cell, SIZE_MAX) == Merged::taken &&
           store(from, message.op, key, old, nullptr);
}

bool SuccessorMerger::merge(const Sender& from, const PatchMessage& message, const KeyRef& hashed) {
    const auto change = only_change(message.changes);
    if (!change || !is_edit(change->cell)) return false;
    const KeyRef key = hash_key(peers_.local.store(), change->key, hashed);
    // An edit that has overtaken the one before it, which may wait in an executor, doesn't fit and is
    // declined.
    Record* old = nullptr;
    if (!lock_and_find(from, key, old) || old == nullptr) return false;
    const std::string_view mine = old->value();
    if (is_paged_cell(mine) || mine.size() > kLargestSuccessor) return false;
    prefetch_rest(mine);
    const auto parts = read_valid_collected(mine);
    if (!parts || !apply_edit(next_, *parts, change->cell)) return false;
    const CellView before = CellView::of_parts(mine, *parts);
    return store(from, message.op, key, old, &before);
}

}  // namespace torc
