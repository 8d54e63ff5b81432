#include "node/transactions/change_applier.h"

#include "base/hashing/hash.h"
#include "base/mutant.h"
#include "base/temporary_value.h"
#include "commands/call.h"
#include "keyspace/cells/write_stamps.h"
#include "keyspace/workspace/late_changes.h"
#include "keyspace/workspace/shipped_commands.h"
#include "node/local/clients/reply_room.h"
#include "repl/cell/reserved_dot.h"
#include "types/large_string.h"

namespace torc {
namespace {

/// A moved key has no earlier dots under its new name, so an actor for this attempt alone costs it nothing.
WriteStamp stamp_of_move(const AttemptId& attempt, int64_t time_ms) {
    const Stamp stamp = static_cast<Stamp>(time_ms) << 16;
    return {.actor = hash64(std::to_string(attempt.number), attempt.node),
            .stamp = stamp,
            .birth = stamp + 1,
            .is_foreign = true};
}

/// True for the destination of a move, which had no value when it was locked. The source had one.
bool is_arrival(const DecodedChanges::OfKey& key) {
    return key.digest == 0;
}

}  // namespace

KeyRef ChangeApplier::ref_of(std::string_view name) const {
    return make_key_ref(name, peers_.local.store().hash_seed());
}

std::string ChangeApplier::reserve_dot(const AttemptId& attempt, std::string_view name) {
    const KeyRef key = ref_of(name);
    OpenReservations& reservations = peers_.cluster.cells[key.shard()].reservations;
    if (reservations.has(key.hash, attempt)) return {};
    const std::string_view cell = peers_.local.cells().cell(name);
    WriteStamp next = next_write_stamp(worker_.run, key, cell);
    set_intent(next, {Intent::increment}, worker_.run, key.shard());  // no write continues fewer entries
    reservations.open(key.hash, attempt, next.stamp);
    return ReservedDot::reserve(cell, next).encode();
}

void ChangeApplier::close_reservations(const ShardStep& step) {
    peers_.cluster.cells[step.shard].reservations.close(step.attempt,
                                                        peers_.cluster.stamps.next(worker_.run.now_ms));
}

void ChangeApplier::apply(const Call& call, const ShardStep& step, const DecodedChanges& changes,
                          const HeldLock& lock, StepReply& reply) {
    const TemporaryValue time(worker_.run.now_ms, changes.time_ms);
    const TemporaryValue never_blocks(call.client.in_multi, true);
    const bool is_last = reply.cursor == 0;
    bool is_exact = !step.moves_keys || apply_move(call, step, changes);
    for (size_t i = 0; i < step.keys.size() && !step.moves_keys; ++i) {
        const Change change{step.keys[i].name, changes.keys[i], &reply.text, changes.protocol, 0,
                            lock.is_late};
        const auto part = lock.parts.empty()
                              ? lock.parts.end()
                              : std::ranges::find(lock.parts, lock_hash(change.name), &StagedPart::key);
        if (part != lock.parts.end())
            is_exact &= apply_part(call, change, *part, is_last);
        else if (is_last)
            is_exact &= apply_once(call, change);
    }
    if (!changes.wakes || !is_last) worker_.run.ready.clear();
    if (!is_exact) reply.status = StepStatus::partly_applied;
}

/// No part is late: the key was unchanged when it was staged, and the lock can't have lapsed since.
bool ChangeApplier::apply_part(const Call& call, const Change& change, const StagedPart& part, bool is_last) {
    DecodedChanges::OfKey key{.dot = change.key.dot};
    if (!decode_change_commands(part.commands, key.commands)) return false;
    if (is_last)
        key.commands.insert(key.commands.end(), change.key.commands.begin(), change.key.commands.end());
    return apply_once(call, {.name = change.name, .key = key, .part = part.number});
}

/// A move's lock may be missing because it was applied already, or because a power loss has taken it. No
/// client can have deleted its keys, since their old names are still locked.
bool ChangeApplier::have_arrived(const ShardStep& step, const DecodedChanges& changes) const {
    for (size_t i = 0; i < step.keys.size(); ++i)
        if (is_arrival(changes.keys[i]) && reader_.version_of(step.keys[i].name).digest == 0) return false;
    return true;
}

/// Deletes nothing if a key can't be stored.
bool ChangeApplier::apply_move(const Call& call, const ShardStep& step, const DecodedChanges& changes) {
    bool is_exact = true;
    for (const bool arrivals : {true, false}) {
        const TemporaryValue given(peers_.local.cells().given_stamp,
                                   arrivals && !step.is_linearizable
                                       ? std::optional(stamp_of_move(step.attempt, changes.time_ms))
                                       : std::nullopt);
        for (size_t i = 0; i < step.keys.size() && is_exact; ++i)
            if (is_arrival(changes.keys[i]) == arrivals)
                is_exact = run_commands(call, {step.keys[i].name, changes.keys[i]}, false);
    }
    std::erase_if(worker_.run.news.changes, [](const KeyChange& change) {  // no value has changed for clients
        using enum KeyChange::What;
        return change.what == added || change.what == changed || change.what == removed;
    });
    return is_exact;
}

bool ChangeApplier::apply_once(const Call& call, const Change& change) {
    using enum ReservedDot::Fit;
    CellKeyspace& cells = peers_.local.cells();
    const std::optional<ReservedDot> reserved = ReservedDot::decode(change.key.dot);
    const ReservedDot::Fit fit = reserved && !mutant("applied-with-own-dot")
                                     ? reserved->fit(cells.cell(change.name), change.part)
                                     : overtaken;
    if (fit == used) {
        cells.replicate_again(change.name);
        return true;
    }
    if (fit == unused) {
        const TemporaryValue given(cells.given_stamp,
                                   std::optional(reserved->given_to(peers_.cluster.actor, change.part)));
        return run_commands(call, change, false);
    }
    // Another node may have used the dot. Its entry must end here, even if no command writes.
    if (reserved) (void)next_write_stamp(worker_.run, ref_of(change.name), cells.cell(change.name));
    return run_commands(call, change,
                        change.is_late && reader_.version_of(change.name).digest != change.key.digest);
}

/// Returns false if a command was left out or has failed, although the executor had run it.
bool ChangeApplier::run_commands(const Call& call, const Change& change, bool is_overtaken) {
    constexpr int64_t kNoLimit = Workspace::kMaxBytes;  // the executor has checked its own
    CellKeyspace& cells = peers_.local.cells();
    cells.expire(change.name);
    bool is_exact = !is_overtaken;
    ClusterDatabase database(cells, split_cell_name(change.name).db, key_slot(change.name));
    Buffer output;
    for (const std::vector<std::string_view>& words : change.key.commands) {
        const CommandSpec* const spec = row_of_change(words);
        if (spec == nullptr || (is_overtaken && !only_inserts(*spec))) {
            is_exact = false;
            continue;
        }
        output.clear();
        ReplyWriter reply(output, change.protocol);
        Call command{*spec,    words,   database, call.client, call.node, reply, worker_.run.now_ms,
                     kNoLimit, kNoLimit};
        command.max_entry_bytes = kNoLimit;
        cells.begin();
        worker_.run.pages.begin_step();
        const bool is_shipped = change.key.is_shipped && change.replies != nullptr;
        const auto max_bytes = static_cast<size_t>(worker_.live.max_reply_bytes.load());
        if (!run_bounded(command, is_shipped ? room_behind(change.replies->size(), max_bytes) : SIZE_MAX)) {
            reply.rewind(0);
            reply.error(large_reply_error(*spec));
        }
        drop_whole_strings();
        if (is_shipped)
            ShippedCommands::append_reply(*change.replies, output.view());
        else
            is_exact &= !output.view().starts_with('-');
    }
    cells.finish();  // the last command's edits in place need this key's stamps
    return is_exact;
}

}  // namespace torc
