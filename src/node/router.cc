#include "node/router.h"

#include "commands/hash/field_removal.h"
#include "keyspace/cells/internal_commands.h"
#include "keyspace/key_refused.h"
#include "node/linearizable/origin/level_router.h"
#include "node/routing/walk_admission.h"
#include "node/search/search_router.h"
#include "node/transactions/cross_shard_router.h"

namespace torc {
namespace {

// The transaction may run twice, or on a node that doesn't have the cursor.
constexpr std::string_view kCursorInTransaction = "ERR On a cluster FT.CURSOR can't run in a transaction";

bool uses_cursor(const CommandSpec& spec) {
    return spec.spread == Spread::index_cursor;
}

/// True for EXEC without a transaction that can run, and for WATCH inside one.
bool only_reports_error(const RouteInput& in) {
    const ClientState& client = *in.client.state;
    if (runs_queue(in.spec())) return !client.in_multi || client.multi_failed;
    return in.spec().spread == Spread::watch && client.in_multi;
}

}  // namespace

Router::Router(PeerLayer& peers, const CommandRules& rules, LeaderlessRouters& leaderless,
               LevelRouter& levels, CrossShardRouter& cross_shard, SearchRouter& search)
    : peers_(peers),
      rules_(rules),
      leaderless_(leaderless),
      levels_(levels),
      cross_shard_(cross_shard),
      search_(search),
      admission_(peers, rules, [&levels](ShardId shard) { return levels.path_of(shard); }) {}

Routed Router::find_route(const RouteInput& in) {
    const CommandSpec& spec = in.spec();
    const RingTable& ring = peers_.plans.ring();
    if (__builtin_expect(ring.state().next_swap.has_value(), 0))
        if (const Routed routed = admission_.admit_during_swap(in); routed != Routed::here) return routed;
    const bool has_levels = ring.has_levels() || in.client.cluster.linearizable != nullptr;
    if (__builtin_expect(has_levels, 0))
        if (const auto routed = levels_.route_unadmitted(in)) return *routed;
    if ((spec.flags & kInternal) != 0) return route_internal(in);
    if (const Routed routed = admission_.admit(in); __builtin_expect(routed != Routed::here, 0))
        return routed;
    const bool is_plain =
        !has_levels && !ring.state().colocation.is_changing() && !cross_shard_.counts_commands();
    if (__builtin_expect(in.command.one_key && is_plain, 1))
        return leaderless_.keys().route(in, in.command.key.slot,
                                        KeyRouter::read_or_write((spec.flags & kWrite) != 0));
    return only_reports_error(in) ? Routed::here : choose_and_take(in, has_levels);
}

/// The commands that nodes issue have one route each.
Routed Router::route_internal(const RouteInput& in) {
    const CommandSpec& spec = in.spec();
    if (&spec == &kFlushShardCommand) return leaderless_.keys().route_flush(in);
    if (&spec == &kExpireCommand || &spec == &kRemoveFieldsCommand)
        return leaderless_.keys().route_expiry(in);
    // Eviction must free memory without a majority too.
    in.client.cluster.attempt.is_blind |= &spec == &kEvictCommand;
    if ((spec.flags & kTransactionStep) == 0) return Routed::here;
    if (const Routed routed = admission_.admit(in); routed != Routed::here) return routed;
    const std::optional<Routed> to_leader = levels_.route_step(in);
    return to_leader ? *to_leader : leaderless_.route_step(in);
}

Routed Router::choose_and_take(const RouteInput& in, bool has_levels) {
    const CommandSpec& spec = in.spec();
    if ((spec.categories & kCatSearch) != 0) return search_.route(in);
    if ((spec.flags & (kWalksShards | kCountsKeys | kRunsQueue)) != 0)
        if (const Routed routed = admit_walks(peers_, in); routed != Routed::here) return routed;
    if (runs_queue(spec) && !peers_.plans.is_alone() && holds_for_any(in.client, spec, uses_cursor))
        return in.refuse(kCursorInTransaction);
    if (flushes_keys(spec) && in.is_from_client())
        if (const Routed routed = search_.drop_before_flush(in); routed != Routed::here) return routed;

    const RingFacts ring = ring_facts();
    CommandFacts command;
    rules_.add_facts(in, peers_.plans.ring(), command);
    command.walks_own_share = walks_keys(spec) && walks_own_share(peers_, in);
    cross_shard_.add_facts(in, ring, command);
    if (has_levels) levels_.add_facts(in, command);

    const Route route = choose_route(ring, spec, command);
    if (runs_queue(spec) && leaderless_.transactions().refuses(in, route)) return Routed::refused;
    if (route == Route::transaction && holds_for_any(in.client, spec, searches))
        return in.refuse(kQueryAcrossShards);
    if (route != Route::transaction && route != Route::watch_versions) cross_shard_.count_command(in);
    return take(route, in, command);
}

RingFacts Router::ring_facts() const {
    using Keys = RingFacts::Keys;
    const RingTable& ring = peers_.plans.ring();
    const RingState& state = ring.state();
    return {.mode = usable_mode(peers_),
            .linearizable = state.linearizable.empty()        ? Keys::none
                            : state.linearizable.covers_all() ? Keys::all
                                                              : Keys::some,
            .has_one_group = state.has_one_group,
            .switches_levels = state.level_switch.has_value(),
            .moves_keys = state.colocation.moves_keys(),
            .lacks_keys = ring.owners(0).size() < state.members.size(),
            .has_reduced_copies = !peers_.cluster.placement.is_plain()};
}

Routed Router::take(Route route, const RouteInput& in, const CommandFacts& command) {
    switch (route) {
        case Route::leader:
            return levels_.route_to_leader(in, command.keys.slot.value_or(0));
        case Route::split_with_leaders:
            return leaderless_.split(in, &levels_.to_leader());
        case Route::flush_with_leaders:
            return leaderless_.splitter().route_flush(in, &levels_.to_leader());
        case Route::wait_with_leaders:
            return levels_.route_wait(in);
        case Route::flush_part:
            return levels_.route_flush_part(in);
        case Route::need_one_group:
            return levels_.wait_for_one_group(in);
        case Route::await_levels:
            return levels_.wait_for_ring(in);
        case Route::transaction:
            return cross_shard_.begin(in);
        case Route::watch_versions:
            return cross_shard_.watch(in, command.keys);
        case Route::walk_after_move:
            return cross_shard_.walk_after_move(in);
        case Route::abort:
            return leaderless_.transactions().abort(in);
        case Route::refuse_levels:
            return in.refuse(kMixedLevels);
        case Route::refuse_pattern:
            return in.refuse(kPatternOfOtherSlot);
        default:
            break;
    }
    if (in.client.cluster.linearizable != nullptr)
        if (const Routed routed = LevelRouter::admit_leaderless(in, command); routed != Routed::here)
            return routed;
    return leaderless_.take(route, in, command);
}

}  // namespace torc
