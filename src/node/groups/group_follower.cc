#include "node/groups/group_follower.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/log.h"
#include "bus/bus_message.h"

namespace torc {
namespace {

constexpr unsigned kEntriesPerTurn = 2048;
/// Moving a larger collection into pages would hold up the loop.
constexpr size_t kLargestDirectEntry = size_t{256} << 10;

}  // namespace

GroupFollower::GroupFollower(WorkerCore& worker, std::function<void(GroupId)> on_resumed)
    : worker_(worker),
      table_(*worker.node.cluster->groups),
      on_resumed_(std::move(on_resumed)),
      applier_(*worker.node.store, *worker.node.cluster) {}

bool GroupFollower::apply_entries(GroupId id) {
    SharedGroup& shared = table_[id];
    // The applier only tries shard locks here, so it may run under the group's mutex.
    const SharedGroup::Locked group = shared.lock();
    for (unsigned applied = 0; applied < kEntriesPerTurn; ++applied) {
        const std::optional<Group::Entry> entry = group->begin_apply();
        if (!entry) return true;
        const std::optional<EntryPayload> payload = parse_entry(entry->payload);
        // A term's first entry is always logged, or a full disk could not even be read from or cleared.
        if (!entry->payload.empty() && !has_room_for(payload)) {
            group->cancel_apply();
            return false;
        }
        const int64_t time_ms = std::max(payload ? payload->time_ms : 0, shared.time_ms.load());
        const StoredPosition position{id, group->generation(), entry->position, time_ms};
        EntryApplier::Outcome outcome{payload ? EntryApplier::Status::must_block
                                              : EntryApplier::Status::malformed};
        if (payload && payload->changes.size() <= kLargestDirectEntry)
            outcome = applier_.apply(payload->changes, position, {}, worker_.now_ms);
        if (outcome.status == EntryApplier::Status::must_block) {
            apply_blocking(*payload, position);
            return true;
        }
        end_entry(*group, position, outcome);
    }
    return true;
}

/// Deletions are logged even when the disk is full, because they make room.
bool GroupFollower::has_room_for(const std::optional<EntryPayload>& payload) const {
    const NodeCore& node = worker_.node;
    if (__builtin_expect(node.log_takes_more(), 1) || !payload) return true;
    if (node.log_is_failing() || !node.store->log().has_room()) return false;
    for (std::string_view rest = payload->changes; const auto change = next_change(rest);)
        if (!change->cell.empty()) return false;
    return true;
}

void GroupFollower::apply_blocking(const EntryPayload& payload, const StoredPosition& position) {
    auto resume = [this, position, &shared = table_[position.group],
                   lives = std::weak_ptr(lives_)](const EntryApplier::Outcome& outcome) {
        if (lives.expired()) return;
        end_entry(*shared.lock(), position, outcome);
        on_resumed_(position.group);
    };
    worker_.host.run_blocking([&node = worker_.node, &host = worker_.host,
                               changes = std::string(payload.changes), position, now_ms = worker_.now_ms,
                               resume = std::move(resume)] {
        EntryApplier applier(*node.store, *node.cluster);
        host.post([resume, outcome = applier.apply(changes, position, {.may_block = true}, now_ms)] {
            resume(outcome);
        });
    });
}

void GroupFollower::end_entry(Group& group, const StoredPosition& position,
                              const EntryApplier::Outcome& outcome) {
    if (__builtin_expect(outcome.status == EntryApplier::Status::done, 1)) {
        table_[position.group].time_ms.store(position.time_ms, std::memory_order_release);
        table_.counters.entries_applied.fetch_add(1, std::memory_order_relaxed);
        return group.finish_apply(outcome.lsn);
    }
    log_warning(
        "Entry {} of group {} can't be applied to this node's copy, which will be compared with the "
        "leader's and repaired",
        position.position.number, position.group);
    group.cancel_apply();
    group.give_up_copy();
}

}  // namespace torc
