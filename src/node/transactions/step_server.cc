#include "node/transactions/step_server.h"

#include <cstdlib>

#include "base/cluster_errors.h"
#include "base/hashing/hash.h"
#include "base/temporary_value.h"
#include "cluster/ring/cell_levels.h"
#include "commands/call.h"
#include "keyspace/cells/cell_store.h"
#include "keyspace/cluster_state/replica_disks.h"
#include "keyspace/cluster_state/transaction_state.h"
#include "keyspace/workspace/late_changes.h"
#include "node/local/dispatch/disk_faults.h"
#include "node/local/dispatch/gates.h"
#include "stats/stopwatch.h"
#include "transaction/lock_table.h"
#include "transaction/step_codec.h"

namespace torc {
namespace {

/// Two leaderless coordinators may both apply a move. With equal dots, their copies merge into one.
WriteStamp stamp_of_move(const AttemptId& attempt, int64_t time_ms) {
    return {hash64(std::to_string(attempt.number), attempt.node), static_cast<Stamp>(time_ms) << 16};
}

/// True for the destination of a move, which had no value when it was locked. The source had one.
bool is_arrival(const DecodedChanges::OfKey& key) {
    return key.digest == 0;
}

}  // namespace

void StepServer::serve(Call& call) {
    const std::optional<ShardStep> step =
        decode_step(call.args[kStepBytesAt], call.args.subspan(kStepKeysAt));
    const auto is_in_shard = [&](const KeyRef& key) { return step && key.shard() == step->shard; };
    if (!step || &command_of_step(step->kind) != &call.spec || !is_lock_table(call.args[kStepTableAt]) ||
        !std::ranges::all_of(worker_.run.known, is_in_shard))
        return call.reply.error("ERR malformed step of a transaction");

    // Like an EXEC, a step can't start again once it has changed a key.
    const TemporaryValue reads_in_place(worker_.run.pages.cold.read_in_place, true);
    const bool is_measured = worker_.node.usage->wants_keys() && !step->moves_keys;
    const uint64_t start = is_measured ? Stopwatch::ticks() : 0;
    const std::string reply = encode_step_reply(run(call, *step));
    call.reply.raw("+");
    call.reply.raw(reply);
    if (is_measured)
        charge_keys(*step, {call.spec, call.args, Stopwatch::to_ns(Stopwatch::ticks() - start),
                            request_size(call.args), reply.size()});
}

/// For HOTKEYS and CLUSTER SLOT-STATS.
void StepServer::charge_keys(const ShardStep& step, const MeasuredCommand& cost) const {
    std::vector<UsedKey> keys;
    keys.reserve(step.keys.size());
    for (const StepKey& key : step.keys) keys.push_back({split_cell_name(key.name).key, key_slot(key.name)});
    worker_.node.usage->record_keys(worker_.index, cost, keys);
}

StepReply StepServer::run(Call& call, const ShardStep& step) {
    if (!fits_ring(step)) return {StepStatus::failed, "TRYAGAIN the ring is changing"};
    if (step.kind == StepKind::lock && is_unreachable(step.attempt.node))
        return {StepStatus::failed, not_applied_error(kTryAgain, "other nodes can't reach this node")};
    switch (step.kind) {
        case StepKind::read:
        case StepKind::validate:
        case StepKind::lock:
            return fetch(call, step);
        case StepKind::apply:
            return apply_or_take_back(call, step);
        case StepKind::end_wait:
            waits_.end(step);
            return {};
        case StepKind::commit:
        case StepKind::resolve:
        case StepKind::forget:
            break;
    }
    return change_table(call, step);
}

/// A level switch waits until no locks are left, so none may be added meanwhile.
bool StepServer::fits_ring(const ShardStep& step) const {
    const RingTable& ring = peers_.plans.ring();
    if (step.kind == StepKind::lock && (ring.state().level_switch || !ring.traits().has_transactions))
        return false;
    // A change of the co-location rules doesn't wait for a drained node, which may thus use outdated names.
    if (step.kind <= StepKind::lock && step.ring_epoch < ring.epoch() && step.attempt.node != 0 &&
        !ring.is_member(step.attempt.node))
        return false;
    return step.is_linearizable == worker_.run.is_linearizable &&
           std::ranges::all_of(step.keys, [&](const StepKey& key) {
               return is_linearizable_cell(ring, key.name) == step.is_linearizable;
           });
}

/// An executor that can send but not receive would abandon one lock after another, and each would block its
/// keys until it is recovered.
bool StepServer::is_unreachable(NodeId executor) const {
    const Peer* const peer = peers_.plans.topology().peer(executor);
    return peer != nullptr && (peer->liveness == Liveness::suspect || peer->liveness == Liveness::down);
}

bool StepServer::has_reserved_key(const ShardStep& step) const {
    const KeyWaits& waits = worker_.node.key_waits;
    return waits.has_reservations(step.shard) && std::ranges::any_of(step.keys, [&](const StepKey& cell) {
               const DatabaseKey key = worker_.run.databases.key_of(cell.name);
               return waits.holder_of(key.db, key.key, nullptr, peers_.clock.now_ns()) != nullptr;
           });
}

StepReply StepServer::fetch(const Call& call, const ShardStep& step) {
    // The next attempt locks this shard first, and waits there.
    if (step.yields_to_waiters && !step.is_first_lock && has_reserved_key(step))
        return {StepStatus::conflict};
    // A listing can't be read from a quorum. A later attempt finds this node current.
    if (!step.listings.empty() && !step.is_linearizable && peers_.own_copy.uses_backing() &&
        peers_.own_copy.need_of(step.shard, Use::whole_shard, Consistency::quorum) == Need::wait)
        return {StepStatus::conflict};
    for (const StepKey& key : step.keys)
        if (key.expected && !reader_.is_unchanged(key.name, *key.expected)) return {StepStatus::changed};
    StepReply reply;
    for (const StepKey& key : step.keys) {
        // The changes are applied at the executor's time, by which the key might not have expired yet.
        if (step.kind == StepKind::lock) peers_.local.cells().expire(key.name);
        reply.cells.push_back(reader_.fetch(key));
    }
    for (const ListingRequest& request : step.listings)
        reply.listings.push_back(reader_.list(step.shard, request));
    if (step.kind == StepKind::lock) {
        reply.status = change_table(call, step).status;
        reply.text = lack_of_room(step.shard);
        reply.least_sequence = worker_.coordinator->least_sequence(step.shard);
    } else if (!step.payload.empty()) {
        waits_.add(step);
    }
    return reply;
}

/// A committed change must be applied whatever room there is, so the executor is told beforehand.
std::string StepServer::lack_of_room(ShardId shard) const {
    if (worker_.has_no_room) return std::string(kOutOfMemory);
    if (peers_.local.log_refuses_data()) return log_refusal(worker_.node);
    const Topology& topology = peers_.plans.topology();
    return std::string(topology.has_disk_faults && ReplicaDisks(topology, peers_.cluster).lacks_room(shard)
                           ? kReplicasLackRoom
                           : "");
}

StepReply StepServer::change_table(const Call& call, const ShardStep& step, int64_t* locked_ms) {
    CellKeyspace& cells = peers_.local.cells();
    const std::string_view name = call.args[kStepTableAt];
    const std::string_view record = cells.peek(name).value_or(Value{}).bytes;
    HashValue fields(record, 0, named_pages(cells, name, record));
    LockTable table(fields);
    if (const auto lock = locked_ms != nullptr ? table.lock_of(step.attempt) : std::nullopt)
        *locked_ms = lock->locked_ms;
    StepReply reply = table.run(step, call.now_ms);
    if (!table.has_changed()) return reply;

    const size_t noted = worker_.run.news.changes.size();
    if (fields.empty())
        cells.erase(name);
    else
        cells.put_unannounced(name, ValueType::hash, fields.bytes(), kNoExpiry);
    cells.finish();
    worker_.run.news.changes.resize(noted);  // clients never hear of the table
    return reply;
}

/// The step drops the lock before its changes read their pages. If a read fails, the lock must return, or the
/// resent step would apply nothing.
StepReply StepServer::apply_or_take_back(Call& call, const ShardStep& step) {
    RunningCommand& run = worker_.run;
    const auto is_in_pages = [this](const StepKey& key) {
        return is_paged_cell(peers_.local.cells().cell(key.name));
    };
    if (run.store.is_all_in_memory() || std::ranges::none_of(step.keys, is_in_pages))
        return apply(call, step);
    worker_.savepoint.begin_with_named_keys();
    const struct KeptAtEnd {
        Savepoint& savepoint;
        ~KeptAtEnd() { savepoint.keep(); }
    } kept{worker_.savepoint};
    try {
        return apply(call, step);
    } catch (const PageIsDamaged& damage) {
        // Damage to an only copy would keep the keys locked for ever, so the step's changes stay.
        const auto is_only_copy = [&](const KeyRef& key) {
            return run.cells->is_only_copy(peers_.plans.ring(), key);
        };
        if (!worker_.savepoint.is_open() ||
            (!damage.is_io_error && std::ranges::any_of(run.known, is_only_copy)))
            throw;
        worker_.savepoint.roll_back();
        if (!damage.is_io_error)
            for (const KeyRef& key : run.known) worker_.coordinator->check_pages(key.bytes);
        return {StepStatus::failed, "TRYAGAIN a page of a key can't be read"};
    }
}

StepReply StepServer::apply(Call& call, const ShardStep& step) {
    if (step.keys.empty()) return change_table(call, step);
    const std::optional<DecodedChanges> changes = decode_changes(step.payload, step.keys.size());
    if (!changes) return {StepStatus::failed, "ERR malformed changes of a transaction"};
    int64_t locked_ms = 0;
    StepReply reply = change_table(call, step, &locked_ms);
    if (reply.status != StepStatus::done)
        return step.moves_keys && !have_arrived(step, *changes) ? StepReply{StepStatus::partly_applied}
                                                                : reply;

    const bool is_late = !step.is_linearizable && may_have_lapsed(locked_ms, call.now_ms);
    const TemporaryValue time(worker_.run.now_ms, changes->time_ms);
    const TemporaryValue never_blocks(call.client.in_multi, true);
    bool is_exact = true;
    if (step.moves_keys)
        is_exact = apply_move(call, step, *changes);
    else
        for (size_t i = 0; i < step.keys.size(); ++i)
            is_exact &= apply_to_key(call, step.keys[i].name, changes->keys[i], is_late);
    peers_.local.cells().finish();
    if (step.moves_keys)  // no value has changed for caching clients
        std::erase_if(worker_.run.news.changes, [](const KeyChange& change) {
            using enum KeyChange::What;
            return change.what == added || change.what == changed || change.what == removed;
        });
    if (!changes->wakes) worker_.run.ready.clear();
    if (!is_exact) reply.status = StepStatus::partly_applied;
    return reply;
}

/// A move's lock may be missing because it was applied already, or because a power loss has taken it. No
/// client can have deleted its keys, since their old names are still locked.
bool StepServer::have_arrived(const ShardStep& step, const DecodedChanges& changes) const {
    for (size_t i = 0; i < step.keys.size(); ++i)
        if (is_arrival(changes.keys[i]) && reader_.version_of(step.keys[i].name).digest == 0) return false;
    return true;
}

/// Returns false, and deletes nothing, if a key can't be stored.
bool StepServer::apply_move(const Call& call, const ShardStep& step, const DecodedChanges& changes) {
    for (const bool arrivals : {true, false}) {
        const auto stamp = arrivals && !step.is_linearizable
                               ? std::optional(stamp_of_move(step.attempt, changes.time_ms))
                               : std::nullopt;
        for (size_t i = 0; i < step.keys.size(); ++i) {
            const TemporaryValue given(peers_.local.cells().given_stamp, stamp);
            if (is_arrival(changes.keys[i]) == arrivals &&
                !apply_to_key(call, step.keys[i].name, changes.keys[i], false))
                return false;
        }
    }
    return true;
}

/// Returns false if a change was left out, as late ones may be (keyspace/workspace/late_changes.h).
bool StepServer::apply_to_key(const Call& call, std::string_view name, const DecodedChanges::OfKey& changes,
                              bool is_late) {
    CellKeyspace& cells = peers_.local.cells();
    const bool is_overtaken = is_late && reader_.version_of(name).digest != changes.digest;
    cells.expire(name);
    bool is_exact = !is_overtaken;
    ClusterDatabase database(cells, split_cell_name(name).db, key_slot(name));
    Buffer output;
    for (const std::vector<std::string_view>& words : changes.commands) {
        const CommandSpec* const spec = row_of_change(words);
        if (spec == nullptr || (is_overtaken && !only_inserts(*spec))) {
            is_exact = false;
            continue;
        }
        output.clear();
        ReplyWriter reply(output);
        Call change{*spec,
                    words,
                    database,
                    call.client,
                    call.node,
                    reply,
                    worker_.run.now_ms,
                    Workspace::kMaxBytes,
                    Workspace::kMaxBytes};
        change.max_entry_bytes = Workspace::kMaxBytes;
        cells.begin();
        worker_.run.pages.begin_step();
        spec->run(change);
        drop_whole_strings();
        is_exact &= !output.view().starts_with('-');
    }
    return is_exact;
}

}  // namespace torc
