#include "keyspace/cells/write_stamps.h"

#include "base/mutant.h"
#include "repl/cell/cell.h"
#include "repl/cell/cell_trim.h"
#include "repl/cell/reserved_dot.h"

namespace torc {
namespace {

/// A node that has itself deleted the key during a split knows that its addition makes a new key.
const BlindWrite* blindness_over(const RunningCommand& run, std::string_view old) {
    const Stamp began = split_began(run);
    const auto deletion = run.blind->adds && began != 0 ? CellView::parse(old) : std::nullopt;
    return deletion && !deletion->exists() && deletion->newest() >= began ? nullptr : &*run.blind;
}

}  // namespace

WriteStamp next_write_stamp(const RunningCommand& run, const KeyRef& key, std::string_view old) {
    ClusterCore& cluster = run.cells->cluster();
    // A floor is older than the horizon, unless clocks were set back: what is born below it has ended.
    if (const Stamp floor = floor_of(old); __builtin_expect(floor != 0, 0))
        cluster.stamps.observe(floor, stamp_ms(floor) + 1);
    const Stamp stamp = cluster.stamps.next(run.now_ms);
    return {.actor = cluster.actor,
            .stamp = stamp,
            .blind = run.blind ? blindness_over(run, old) : nullptr,
            .split_began = split_began(run),
            .pushes_to_front = run.pushes_to_front,
            .may_name_places =
                !run.is_linearizable && cluster.members_read_origins.load(std::memory_order_relaxed),
            .least_continued = cluster.cells[key.shard()].reservations.admit_write(key.hash, stamp)};
}

WriteStamp given_write_stamp(const RunningCommand& run, const WriteStamp& given, std::string_view old) {
    WriteStamp next = next_given_stamp(given, old);
    next.pushes_to_front = run.pushes_to_front;
    run.cells->cluster().stamps.observe(next.stamp, run.now_ms + StampClock::kObserveAheadMs);
    return next;
}

void set_intent(WriteStamp& stamp, const WriteIntent& intent, const RunningCommand& run, ShardId shard) {
    if (intent.kind == Intent::store) return;
    const ClusterCore& cluster = run.cells->cluster();
    const bool increments = is_increment(intent.kind);
    stamp.intent = intent;
    if (!cluster.members_read_origins.load(std::memory_order_relaxed))
        stamp.intent.kind = increments ? Intent::increment_without_origin : Intent::store;
    else if (increments && !mutant("increments-cross-cut"))
        stamp.least_birth = cluster.cells[shard].replica_lost.load(std::memory_order_relaxed);
}

}  // namespace torc
