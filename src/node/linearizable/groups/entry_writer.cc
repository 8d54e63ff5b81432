#include "node/linearizable/groups/entry_writer.h"

#include <algorithm>
#include <mutex>

#include "base/check.h"
#include "base/mutant.h"
#include "bus/bus_message.h"
#include "cluster/wire/slots.h"
#include "keyspace/entries/entry_format.h"
#include "node/local/clients/client_core.h"

namespace torc {
namespace {

/// Members' clocks differ by far less.
constexpr int64_t kMaxGroupLeadMs = 2000;

/// A group's time that is far ahead comes from a wrong clock. Keeping it would stop expiry until then.
int64_t corrected_group_time_ms(SharedGroup& group, const NodeClock& clock, int64_t loop_time_ms) {
    int64_t time_ms = group.time_ms.load(std::memory_order_acquire);
    if (__builtin_expect(time_ms - loop_time_ms <= kMaxGroupLeadMs, 1)) return time_ms;
    if (clock.possible_lag_us() != 0) return time_ms;
    const int64_t now_ms = clock.wall_ms();  // the loop's time is old after a slow command
    if (time_ms - now_ms > kMaxGroupLeadMs && group.time_ms.compare_exchange_strong(time_ms, now_ms))
        return now_ms;
    return time_ms;
}

}  // namespace

EntryWriter::EntryWriter(WorkerCore& worker, MarkDirty mark_dirty)
    : worker_(worker),
      table_(*worker.node.cluster->groups),
      mark_dirty_(std::move(mark_dirty)),
      lease_clock_(worker.node.environment.clock) {}

bool EntryWriter::begin(const ClientCore& client) {
    const ClusterClient::Entry& entry = client.cluster.entry;
    SharedGroup& shared = table_[entry.group];
    if (!shared.lock()->begin_change(entry.term)) return false;
    worker_.frame.close();
    shared_ = &shared;
    has_met_damage_ = false;
    awaited_ = {entry.group, entry.term};
    own_time_ms_ = worker_.now_ms;
    RunningCommand& run = worker_.run;
    run.now_ms = worker_.now_ms =
        std::max(own_time_ms_, corrected_group_time_ms(shared, worker_.node.environment.clock, own_time_ms_));
    run.is_linearizable = true;
    run.saw_expiry = false;
    return true;
}

Lsn EntryWriter::commit(ClientCore& client, const Prepared& command) {
    RunningCommand& run = worker_.run;
    Lsn lsn = 0;
    bool has_work = true;
    {
        const SharedGroup::Locked group = shared_->lock();
        if (has_met_damage_ && !run.changes.empty() &&
            run.topology->ring->owners(first_shard_of(awaited_.group)).size() > 1) {
            lsn = discard(*group, command);
        } else if (!run.changes.empty() || (run.saw_expiry && !is_time_replicated())) {
            lsn = append(*group, client, command);
        } else {
            lsn = run.store.commit(worker_.batch);
            has_work = await_reads(*group, client, command) || !group->leadership().is_serving;
        }
        group->end_change();
    }
    if (has_work) mark_dirty_(awaited_.group);
    end();
    return lsn;
}

/// The changes can't be taken back, so this node gives up its copy. The term ends with that, and the command
/// runs again on the next leader.
Lsn EntryWriter::discard(Group& group, const Prepared& command) {
    const Position broken{.term = {}, .number = StoredPosition::kBroken};
    const Lsn lsn = log_frame(command, {awaited_.group, group.generation(), broken});
    worker_.run.changes.clear();
    awaited_.number = UINT64_MAX;
    group.give_up_copy();
    return lsn;
}

/// A later leader with a slower clock must not show again what a command has found expired. The time of an
/// earlier term may come from an entry that was discarded.
bool EntryWriter::is_time_replicated() const {
    return shared_->timed_term == awaited_.term &&
           shared_->time_ms.load(std::memory_order_relaxed) >= worker_.run.now_ms;
}

Lsn EntryWriter::append(Group& group, ClientCore& client, const Prepared& command) {
    RunningCommand& run = worker_.run;
    const Position position = group.next_position();
    awaited_.number = position.number;
    awaited_.has_changes = !run.changes.empty();
    awaited_.bytes = run.changes.size();
    const int64_t time_ms = std::max(run.now_ms, shared_->time_ms.load(std::memory_order_relaxed));
    shared_->time_ms.store(time_ms, std::memory_order_release);
    shared_->timed_term = awaited_.term;
    const Lsn lsn = log_frame(command, {awaited_.group, group.generation(), position, time_ms});
    std::string_view receipts;
    if (awaited_.has_changes && receipts_) {
        const bool has_reply =
            client.state->block.kind == Block::Kind::none && !worker_.keyspaces[0]->unfinished();
        receipts = receipts_(
            client, has_reply ? client.output.view().substr(client.reply_begin) : std::string_view());
    }
    group.append({EntryHead(time_ms, receipts.size()).bytes(), receipts, run.changes}, lsn);
    run.changes.clear();
    table_.counters.entries_made.fetch_add(1, std::memory_order_relaxed);
    return lsn;
}

Lsn EntryWriter::log_frame(const Prepared& command, const StoredPosition& position) {
    Store& store = worker_.run.store;
    ShardId shard = note_changed_shards(command, position.position.number);
    // Any shard of the group may take the position. Always using the first keeps its record in the cache.
    const ShardId first = first_shard_of(position.group);
    std::unique_lock first_lock(store.shard_lock(first), std::defer_lock);
    if (command.one_key && shard != first && first_lock.try_lock()) shard = first;
    store_position(store, worker_.batch, worker_.node.cluster->self, shard, position);
    return store.commit(worker_.batch);
}

/// Returns true if the driver has something to send for them.
bool EntryWriter::await_reads(Group& group, const ClientCore& client, const Prepared& command) {
    awaited_.number = group.last().number;
    // A shard's number may be from an earlier term, whose entries were discarded.
    if (command.one_key && !worker_.run.saw_expiry)
        awaited_.number = std::min(awaited_.number, table_.last_numbers[command.key.shard()]);
    if (mutant("read-of-uncommitted-entry")) awaited_.number = 0;
    if (client.cluster.entry.is_confirmed || mutant("read-unconfirmed")) return false;
    // A command that an executor runs doesn't tell whether its client has named a level.
    const bool may_use_lease =
        client.feeder == nullptr && client.cluster.request.read_level == ForwardMessage::kDefaultLevel;
    if (const Group::LeaseUse lease = may_use_lease ? use_lease(group) : Group::LeaseUse{}; lease.is_valid) {
        ClusterCounters::add(worker_.node.cluster->counters.leased_reads);
        return lease.needs_flush;
    }
    awaited_.round = group.want_confirmation();
    return true;
}

Group::LeaseUse EntryWriter::use_lease(Group& group) {
    if (!table_.uses_leases.load(std::memory_order_relaxed)) return {};
    const LeaseClock::Reading reading = lease_clock_.read();
    if (reading.was_paused) no_lease_before_ms_ = reading.now_ms + Group::kLeaseMs;
    return reading.now_ms < no_lease_before_ms_ ? Group::LeaseUse{} : group.use_lease(reading.now_ms);
}

/// Returns a shard of the group that the command has locked.
ShardId EntryWriter::note_changed_shards(const Prepared& command, uint64_t number) {
    const RunningCommand& run = worker_.run;
    if (command.one_key) {
        table_.last_numbers[command.key.shard()] = number;
        return command.key.shard();
    }
    ShardId shard = run.expiry_shard;
    for (std::string_view rest = run.changes; const auto change = next_change(rest);) {
        shard = shard_of(key_slot(change->key));
        table_.last_numbers[shard] = number;
    }
    TORC_CHECK(run.locks.holds(shard));  // Invariant 21
    return shard;
}

void EntryWriter::cancel() {
    shared_->lock()->end_change();
    mark_dirty_(awaited_.group);
    end();
}

void EntryWriter::end() {
    worker_.run.is_linearizable = false;
    worker_.now_ms = own_time_ms_;
    shared_ = nullptr;
}

}  // namespace torc
