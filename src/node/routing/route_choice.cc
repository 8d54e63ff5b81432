#include "node/routing/route_choice.h"

#include "node/local/clients/key_waits.h"
#include "node/local/dispatch/command_keys.h"

namespace torc {
namespace {

using Keys = RingFacts::Keys;

/// True if the command needs all slots, whichever keys it names. Where no switch is possible, the keyspace
/// judges each key that a pattern of SORT names.
bool needs_all_slots(const RingFacts& ring, const CommandFacts& command) {
    return command.needs_all_slots || command.queues_walk ||
           (command.must_switch_first && ring.mode.may_switch);
}

// ---- cross-shard transactions

bool crosses_slots(const CommandFacts& command) {
    const KeyFacts& keys = command.keys;
    if (!keys.has_one_slot || keys.has_moving || command.needs_all_slots) return true;
    if (!command.may_touch_any_key) return false;
    // A script that is taken back on another node would run again without the versions of the watched keys.
    // Without a majority that run fails anyway, while one that stays in its slot may succeed.
    const bool needs_versions = command.watches_versions && (keys.has_linearizable || !command.lacks_quorum);
    return needs_versions || command.queues_walk || command.must_switch_first;
}

bool needs_isolation(const CommandSpec& spec, const CommandFacts& command) {
    const KeyFacts& keys = command.keys;
    if (keys.has_both_levels()) return false;
    if (runs_queue(spec) || keys.has_moving || keys.has_linearizable) return true;
    if (spec.spread == Spread::by_keys) return false;  // caches depend on the cost of MGET, MSET and DEL
    if (command.needs_all_slots || command.sorts_across_slots || may_wait_for_elements(spec) ||
        runs_lua(spec) || keys.writes_several_slots)
        return true;
    return command.is_from_client && !command.is_level_one && !command.lacks_quorum;
}

std::optional<Route> across_shards(const RingFacts& ring, const CommandSpec& spec,
                                   const CommandFacts& command) {
    const KeyFacts& keys = command.keys;
    if (spans_keyspace(spec)) {
        // These reach the shards at different times, and could miss a key that moves in between.
        const bool is_exact =
            flushes_keys(spec) ||
            (spec.spread == Spread::to_nodes && (spec.flags & kLocksRandom) == 0 && !command.walks_own_share);
        if (ring.moves_keys && command.is_from_client && is_exact) return Route::walk_after_move;
        return std::nullopt;
    }
    if (!ring.mode.has_transactions || (command.is_from_primary && !keys.has_moving)) return std::nullopt;
    if (spec.spread == Spread::watch) {
        // Keys of one slot are then watched in that slot too, for an EXEC that stays within it.
        const bool stays_in_slot = command.has_read_versions && keys.has_one_slot && !keys.has_moving;
        if (command.is_from_client && !stays_in_slot) return Route::watch_versions;
        return std::nullopt;
    }
    if (crosses_slots(command) && needs_isolation(spec, command)) return Route::transaction;
    return std::nullopt;
}

// ---- linearizable keys

std::optional<Route> keyless_to_leaders(const RingFacts& ring, const CommandSpec& spec,
                                        const CommandFacts& command) {
    const bool has_leaders = ring.linearizable != Keys::none;
    if (spec.spread == Spread::wait && has_leaders && command.wrote_linearizable)
        return Route::wait_with_leaders;
    if (command.is_flush_part) return Route::flush_part;
    // A peer that asks for the keys of this node has split the walk already.
    const bool is_whole_walk =
        walks_keys(spec) && command.is_from_client && (flushes_keys(spec) || !command.walks_own_share);
    if (!is_whole_walk && !runs_script(spec)) return std::nullopt;
    const bool has_one_leader = ring.has_one_group && ring.linearizable == Keys::all;
    if (ring.switches_levels && (flushes_keys(spec) || runs_script(spec) || has_one_leader))
        return Route::await_levels;
    if (has_one_leader) return Route::leader;
    if (flushes_keys(spec) && has_leaders) return Route::flush_with_leaders;
    if (command.needs_all_slots && ring.linearizable == Keys::all) return Route::need_one_group;
    return std::nullopt;
}

std::optional<Route> to_leaders(const RingFacts& ring, const CommandSpec& spec, const CommandFacts& command) {
    const KeyFacts& keys = command.keys;
    if (keys.named.empty() && !runs_queue(spec)) return keyless_to_leaders(ring, spec, command);
    const bool has_only_unnamed_keys = keys.named.empty() && command.may_touch_any_key;
    if (keys.has_switching || (ring.switches_levels && (command.queues_flush || has_only_unnamed_keys)))
        return Route::await_levels;
    if (command.queues_flush && ring.linearizable == Keys::some) return Route::refuse_levels;
    const bool uses_all_keys =
        has_only_unnamed_keys && (ring.has_one_group || needs_all_slots(ring, command));
    if (!keys.has_linearizable && !(uses_all_keys && ring.linearizable == Keys::all)) return std::nullopt;

    if (!ring.has_one_group && !keys.has_one_slot && spec.spread == Spread::by_keys &&
        (keys.has_leaderless || !ring.mode.may_switch))
        return Route::split_with_leaders;
    if (keys.has_leaderless) return Route::refuse_levels;
    const bool fits_one_group = ring.has_one_group || (keys.has_one_slot && !needs_all_slots(ring, command));
    return fits_one_group ? Route::leader : Route::need_one_group;
}

// ---- leaderless keys

Route without_keys(const RingFacts& ring, const CommandSpec& spec, const CommandFacts& command) {
    if (spec.spread == Spread::wait) return Route::wait;
    if (spec.spread == Spread::named_node) return Route::named_node;
    if (flushes_keys(spec) && command.is_from_client) return Route::flush;
    if (spans_keyspace(spec)) return Route::whole_keyspace;
    if (spec.gather == GatherKind::key_counts) return Route::key_counts;
    if (command.may_touch_any_key && ring.mode.has_one_coordinator) return Route::one_coordinator;
    if (runs_queue(spec)) return command.watches_on_coordinator ? Route::coordinator : Route::here;
    return changes_subscriptions(spec) || (spec.flags & kFast) != 0 ? Route::here : Route::here_in_order;
}

Route to_coordinators(const RingFacts& ring, const CommandSpec& spec, const CommandFacts& command) {
    const KeyFacts& keys = command.keys;
    if (!ring.mode.has_one_coordinator && needs_all_slots(ring, command)) return Route::need_one_coordinator;
    if (keys.named.empty()) return without_keys(ring, spec, command);
    if (keys.has_one_slot || (spec.spread == Spread::watch && !command.is_from_client))
        return Route::coordinator;
    if (ring.mode.has_one_coordinator) return Route::one_coordinator;
    if (runs_queue(spec) || spec.spread == Spread::watch) return Route::need_one_coordinator;
    // SORT with STORE runs at its destination, and fetches nothing from the source's slot but the source.
    if (command.sorts_across_slots && ring.lacks_keys) return Route::refuse_pattern;
    if ((spec.flags & kReadonly) != 0 && !ring.has_reduced_copies) return Route::read;
    if (spec.spread == Spread::by_keys) return Route::split;
    return keys.writes_several_slots ? Route::need_one_coordinator : Route::written_slot;
}

/// True if a ring on which all nodes coordinate would switch to one coordinator for this command.
bool needs_switch(RingFacts ring, const CommandSpec& spec, const CommandFacts& command) {
    ring.mode = mode_row(RingMode::undecided).traits;
    return to_coordinators(ring, spec, command) == Route::need_one_coordinator;
}

}  // namespace

Route choose_route(const RingFacts& ring, const CommandSpec& spec, const CommandFacts& command) {
    if (command.watch_is_lost) return Route::abort;
    if (const std::optional<Route> route = across_shards(ring, spec, command)) return *route;
    if (const std::optional<Route> route = to_leaders(ring, spec, command)) return *route;
    if (ring.mode.is_provisional && command.is_from_client && needs_switch(ring, spec, command))
        return Route::need_one_coordinator;
    return to_coordinators(ring, spec, command);
}

void KeyFacts::add_named(const RingTable& ring, std::string_view key, Use use) {
    named.push_back(use);
    add_watched(ring, key, use.slot);
    if (!use.is_written) return;
    if (!written_slot) written_slot = use.slot;
    writes_several_slots |= written_slot != use.slot;
}

void KeyFacts::add_watched(const RingTable& ring, std::string_view key, SlotId key_slot) {
    const RingState& state = ring.state();
    add_slot(key_slot);
    (state.linearizable.covers(key) ? has_linearizable : has_leaderless) = true;
    has_switching |= state.level_switch && ring.level_of(key) == KeyLevel::switching;
    has_moving |= state.colocation.is_moving(key);
}

void KeyFacts::add_slot(SlotId key_slot) {
    if (!slot) slot = key_slot;
    has_one_slot &= slot == key_slot;
}

}  // namespace torc
