#include "node/transactions/step_server.h"

#include "base/cluster_errors.h"
#include "base/temporary_value.h"
#include "cluster/ring/cell_levels.h"
#include "commands/call.h"
#include "keyspace/cells/cell_store.h"
#include "keyspace/cluster_state/replica_disks.h"
#include "keyspace/cluster_state/transaction_state.h"
#include "keyspace/workspace/late_changes.h"
#include "node/local/dispatch/disk_faults.h"
#include "node/local/dispatch/gates.h"
#include "node/transactions/part_cells.h"
#include "node/transactions/value_parts.h"
#include "stats/stopwatch.h"
#include "transaction/lock_table.h"
#include "transaction/step_codec.h"
#include "types/large_string.h"

namespace torc {
namespace {

constexpr const char* kUnreadablePart = "TRYAGAIN a part of a large value can't be read";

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
        case StepKind::read_part:
            return read_part(call, step);
        case StepKind::stage:
            return stage(call, step);
        case StepKind::commit:
        case StepKind::resolve:
        case StepKind::forget:
        case StepKind::drop_parts:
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

bool StepServer::has_changed_key(const ShardStep& step) const {
    return std::ranges::any_of(step.keys, [this](const StepKey& key) {
        return key.expected && !reader_.is_unchanged(key.name, *key.expected);
    });
}

StepReply StepServer::read_part(const Call& call, const ShardStep& step) const {
    CellKeyspace& cells = peers_.local.cells();
    const std::string& name = step.keys.front().name;
    const std::optional<Value> value = has_changed_key(step) ? std::nullopt : cells.look(name, kInParts);
    if (!value || is_module_type(value->type)) return {StepStatus::changed};
    return read_value_part({value->type, value->bytes, named_pages(cells, name, value->bytes), call.now_ms},
                           step.cursor);
}

StepReply StepServer::stage(const Call& call, const ShardStep& step) {
    const StepKey& key = step.keys.front();
    if (key.expected && key.expected->digest != reader_.version_of(key.name).digest)
        return {StepStatus::changed};  // after a lapse
    if (!held_lock(call, step)) return {StepStatus::absent};
    const PartCells cells(peers_.local, call.args[kStepTableAt], step.attempt);
    if (!cells.put({lock_hash(key.name), step.cursor}, step.payload))
        return {StepStatus::failed, kUnreadablePart};
    return change_table(call, step);
}

/// Nothing if the attempt has no lock. The parts have no commands yet.
std::optional<ChangeApplier::HeldLock> StepServer::held_lock(const Call& call, const ShardStep& step) {
    CellKeyspace& cells = peers_.local.cells();
    const std::string_view name = call.args[kStepTableAt];
    const std::string_view record = cells.peek(name).value_or(Value{}).bytes;
    HashValue fields(record, 0, named_pages(cells, name, record));
    const LockTable table(fields);
    return table.lock_of(step.attempt).transform([&](const AttemptLock& lock) {
        return ChangeApplier::HeldLock{!step.is_linearizable && may_have_lapsed(lock.locked_ms, call.now_ms),
                                       table.next_parts(step.attempt)};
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
    if (has_changed_key(step)) return {StepStatus::changed};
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
        for (size_t i = 0; i < step.keys.size() && reply.status == StepStatus::done; ++i)
            if (step.has_dots && step.keys[i].wants_cell)
                reply.cells[i].dot = applier_.reserve_dot(step.attempt, step.keys[i].name);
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

StepReply StepServer::change_table(const Call& call, const ShardStep& step) {
    CellKeyspace& cells = peers_.local.cells();
    const std::string_view name = call.args[kStepTableAt];
    const std::string_view record = cells.peek(name).value_or(Value{}).bytes;
    HashValue fields(record, 0, named_pages(cells, name, record));
    const PartCells parts(peers_.local, name, step.attempt);
    LockTable table(fields, [&parts](const StagedPart& part) { return parts.has(part); });
    StepReply reply = table.run(step, call.now_ms);
    if (!table.has_changed()) return reply;

    const size_t noted = worker_.run.news.changes.size();
    if (fields.empty())
        cells.erase(name);
    else
        cells.put_unannounced(name, ValueType::hash, fields.bytes(), kNoExpiry);
    cells.finish();
    worker_.run.news.changes.resize(noted);  // clients never hear of the table
    if (step.kind == StepKind::drop_parts) parts.erase(table.erased_parts());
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
    if (step.keys.empty()) {
        // Recovery also releases a lock whose changes another coordinator has applied.
        if (step.has_dots) applier_.close_reservations(step);
        return change_table(call, step);
    }
    const std::optional<DecodedChanges> changes = decode_changes(step.payload, step.keys.size());
    if (!changes) return {StepStatus::failed, "ERR malformed changes of a transaction"};
    ChangeApplier::HeldLock lock = held_lock(call, step).value_or(ChangeApplier::HeldLock{});
    const PartCells cells(peers_.local, call.args[kStepTableAt], step.attempt);
    if (!std::ranges::all_of(lock.parts, [&](StagedPart& part) { return cells.read(part); }))
        return {StepStatus::failed, kUnreadablePart};
    StepReply reply = change_table(call, step);
    if (reply.status != StepStatus::done)
        return step.moves_keys && !applier_.have_arrived(step, *changes)
                   ? StepReply{StepStatus::partly_applied}
                   : reply;

    applier_.apply(call, step, *changes, lock, reply);
    cells.erase(lock.parts);
    if (reply.cursor == 0) applier_.close_reservations(step);
    return reply;
}

}  // namespace torc
