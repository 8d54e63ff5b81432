#include "node/transactions/change_applier.h"

#include "base/hashing/hash.h"
#include "base/mutant.h"
#include "base/temporary_value.h"
#include "commands/call.h"
#include "keyspace/cells/write_stamps.h"
#include "keyspace/workspace/late_changes.h"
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

bool ChangeApplier::apply(const Call& call, const ShardStep& step, const DecodedChanges& changes,
                          bool is_late) {
    const TemporaryValue time(worker_.run.now_ms, changes.time_ms);
    const TemporaryValue never_blocks(call.client.in_multi, true);
    bool is_exact = true;
    if (step.moves_keys)
        is_exact = apply_move(call, step, changes);
    else
        for (size_t i = 0; i < step.keys.size(); ++i)
            is_exact &= apply_once(call, step.keys[i].name, changes.keys[i], is_late);
    if (!changes.wakes) worker_.run.ready.clear();
    return is_exact;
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
                is_exact = run_commands(call, step.keys[i].name, changes.keys[i], false);
    }
    std::erase_if(worker_.run.news.changes, [](const KeyChange& change) {  // no value has changed for clients
        using enum KeyChange::What;
        return change.what == added || change.what == changed || change.what == removed;
    });
    return is_exact;
}

bool ChangeApplier::apply_once(const Call& call, std::string_view name, const DecodedChanges::OfKey& changes,
                               bool is_late) {
    using enum ReservedDot::Fit;
    CellKeyspace& cells = peers_.local.cells();
    const std::optional<ReservedDot> reserved = ReservedDot::decode(changes.dot);
    const ReservedDot::Fit fit =
        reserved && !mutant("applied-with-own-dot") ? reserved->fit(cells.cell(name)) : overtaken;
    if (fit == used) {
        cells.replicate_again(name);
        return true;
    }
    if (fit == unused) {
        const TemporaryValue given(cells.given_stamp,
                                   std::optional(reserved->given_to(peers_.cluster.actor)));
        return run_commands(call, name, changes, false);
    }
    // Another node may have used the dot. Its entry must end here, even if no command writes.
    if (reserved) (void)next_write_stamp(worker_.run, ref_of(name), cells.cell(name));
    return run_commands(call, name, changes, is_late && reader_.version_of(name).digest != changes.digest);
}

bool ChangeApplier::run_commands(const Call& call, std::string_view name,
                                 const DecodedChanges::OfKey& changes, bool is_overtaken) {
    constexpr int64_t kNoLimit = Workspace::kMaxBytes;  // the executor has checked its own
    CellKeyspace& cells = peers_.local.cells();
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
        Call change{*spec,    words,   database, call.client, call.node, reply, worker_.run.now_ms,
                    kNoLimit, kNoLimit};
        change.max_entry_bytes = kNoLimit;
        cells.begin();
        worker_.run.pages.begin_step();
        spec->run(change);
        drop_whole_strings();
        is_exact &= !output.view().starts_with('-');
    }
    cells.finish();  // the last command's edits in place need this key's stamps
    return is_exact;
}

}  // namespace torc
