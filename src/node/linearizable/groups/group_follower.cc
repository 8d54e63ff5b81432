#include "node/linearizable/groups/group_follower.h"

#include <string>
#include <utility>

#include "base/check.h"
#include "base/io/log.h"
#include "bus/bus_message.h"
#include "keyspace/cells/flush_change.h"
#include "keyspace/cluster_state/replica_disks.h"
#include "node/local/core/disk_health.h"

namespace torc {
namespace {

constexpr size_t kEntriesPerTurn = 2048;
constexpr size_t kLongestRun = 64;
/// Moving a larger collection into pages would hold up the loop.
constexpr size_t kLargestDirectRun = size_t{256} << 10;
/// Giving up a copy costs the group a vote, so a read that fails is repeated for a while first.
constexpr int64_t kReadRetryMs = 100;
constexpr unsigned kReadAttempts = 100;

bool may_take_long_to_apply(std::string_view changes) {
    if (changes.size() > kLargestDirectRun) return true;
    while (const auto change = next_change(changes))
        if (is_flush(change->cell)) return true;
    return false;
}

}  // namespace

GroupFollower::GroupFollower(WorkerCore& worker, std::function<void(GroupId)> on_resumed)
    : worker_(worker),
      table_(*worker.node.cluster->groups),
      on_resumed_(std::move(on_resumed)),
      applier_(*worker.node.store, *worker.node.cluster) {}

bool GroupFollower::apply_entries(GroupId id) {
    using Status = EntryApplier::Status;
    if (const auto failing = failing_reads_.find(id); failing != failing_reads_.end()) {
        const int64_t wait_ms = failing->second.retry_ms - worker_.now_ms;
        if (wait_ms > 0 && wait_ms <= kReadRetryMs) return false;  // the clock may have been set back
    }
    // The applier only tries shard locks here, so it may run under the group's mutex.
    const SharedGroup::Locked group = table_[id].lock();
    size_t singles = 0;  // the next entries include one that can't be applied in a run
    for (size_t applied = 0; applied < kEntriesPerTurn;) {
        const std::optional<Group::Entry> first = group->begin_apply();
        if (!first) return true;
        const bool has_room = worker_.node.log_takes_more();
        collect_run(id, *group, *first, singles == 0 && has_room ? kLongestRun : 1);
        if (!has_room && !is_logged_without_room(id, *first)) {
            group->cancel_apply();
            return false;
        }
        const size_t count = run_.changes.size();
        EntryApplier::Outcome outcome{count == 0 ? Status::malformed : Status::must_block};
        if (count != 0 && run_.bytes <= kLargestDirectRun)
            outcome = applier_.apply_run(run_.changes, run_.position, {}, worker_.now_ms);
        if (count > 1 && (outcome.status == Status::must_block || outcome.status == Status::malformed)) {
            group->cancel_apply();
            singles = count;
            continue;
        }
        if (outcome.status == Status::must_block) {
            apply_blocking(*group);
            return true;
        }
        end_entries(*group, count, run_.position, outcome);
        applied += count;
        if (singles != 0) --singles;
    }
    return true;
}

void GroupFollower::collect_run(GroupId id, const Group& group, const Group::Entry& first,
                                size_t max_entries) {
    run_.entries.assign(1, first);
    group.peek(run_.entries, max_entries - 1);
    run_.changes.clear();
    run_.bytes = 0;
    run_.position = {id, group.generation(), first.position, table_[id].time_ms.load()};
    for (const Group::Entry& entry : run_.entries) {
        const std::optional<EntryPayload> payload = parse_entry(entry.payload);
        if (!payload || (!run_.changes.empty() && run_.bytes + payload->changes.size() > kLargestDirectRun))
            return;
        // The frame stores one time, by which `torc deletions` dates all of its entries.
        if (!run_.changes.empty() && payload->time_ms != run_.position.time_ms) return;
        run_.changes.push_back(payload->changes);
        run_.bytes += payload->changes.size();
        run_.position.position = entry.position;
        if (payload->time_ms != 0) run_.position.time_ms = payload->time_ms;  // the leader may set it back
    }
}

/// A full disk takes deletions, which make room, and a term's first entry, without which nothing can be read
/// or deleted. If the group has no majority with room, its leader adds no more data. The entries that it has
/// made already are logged too, because all reads and deletions would wait behind them.
bool GroupFollower::is_logged_without_room(GroupId id, const Group::Entry& entry) const {
    const std::optional<EntryPayload> payload = parse_entry(entry.payload);
    if (entry.payload.empty() || !payload) return true;
    if (worker_.node.log_is_failing() || !worker_.node.store->log().has_room()) return false;
    if (only_deletes(payload->changes)) return true;
    return ReplicaDisks(*worker_.run.topology, *worker_.node.cluster).lacks_room(first_shard_of(id)) &&
           worker_.node.disk_health->borrow_space(entry.payload.size());
}

/// Applies the run's one entry. The keys of the next ones are probably on disk too, and are read as well.
void GroupFollower::apply_blocking(const Group& group) {
    const StoredPosition position = run_.position;
    std::string next_keys;
    run_.entries.clear();
    group.peek(run_.entries, kLongestRun);
    for (const Group::Entry& entry : run_.entries)
        for (std::string_view rest = parse_entry(entry.payload).value_or(EntryPayload{}).changes;
             const auto change = next_change(rest);)
            append_change(next_keys, change->key, {});
    auto resume = [this, position, lives = std::weak_ptr(lives_)](const EntryApplier::Outcome& outcome) {
        if (!lives.expired()) end_blocking(position, outcome);
    };
    const auto failing = failing_reads_.find(position.group);
    const EntryApplier::Mode mode{
        .may_block = true,
        .may_retry = failing == failing_reads_.end() || failing->second.failures < kReadAttempts};
    // The commit waits for this work, so the node counts as busy and the origin extends its deadline.
    auto busy =
        may_take_long_to_apply(run_.changes.front()) ? worker_.node.cluster->loops.add_task() : nullptr;
    worker_.host.run_blocking([&node = worker_.node, &host = worker_.host, busy = std::move(busy),
                               changes = std::string(run_.changes.front()), next_keys = std::move(next_keys),
                               position, mode, now_ms = worker_.now_ms, resume = std::move(resume)] {
        EntryApplier applier(*node.store, *node.cluster);
        const EntryApplier::Outcome outcome = applier.apply(changes, position, mode, now_ms);
        applier.preload(next_keys);
        host.post([resume, outcome] { resume(outcome); });
    });
}

void GroupFollower::end_blocking(const StoredPosition& position, const EntryApplier::Outcome& outcome) {
    if (outcome.status == EntryApplier::Status::unreadable) {
        FailingRead& failing = failing_reads_[position.group];
        failing = {failing.failures + 1, worker_.now_ms + kReadRetryMs};
        table_[position.group].lock()->cancel_apply();
    } else {
        failing_reads_.erase(position.group);
        end_entries(*table_[position.group].lock(), 1, position, outcome);
    }
    on_resumed_(position.group);
}

void GroupFollower::end_entries(Group& group, size_t count, const StoredPosition& position,
                                const EntryApplier::Outcome& outcome) {
    if (__builtin_expect(outcome.status == EntryApplier::Status::done, 1)) {
        table_[position.group].time_ms.store(position.time_ms, std::memory_order_release);
        table_.counters.entries_applied.fetch_add(count, std::memory_order_relaxed);
        group.finish_apply(outcome.lsn);
        for (size_t n = 1; n < count; ++n) {
            TORC_CHECK(group.begin_apply().has_value());
            group.finish_apply(outcome.lsn);
        }
        return;
    }
    log_warning(
        "Entry {} of group {} can't be applied to this node's copy, which will be compared with the "
        "leader's and repaired",
        position.position.number, position.group);
    group.cancel_apply();
    group.give_up_copy();
}

}  // namespace torc
