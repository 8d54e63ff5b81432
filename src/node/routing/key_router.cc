#include "node/routing/key_router.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/mutant.h"
#include "cluster/ring/cell_levels.h"
#include "cluster/wire/slots.h"
#include "keyspace/cells/internal_commands.h"
#include "keyspace/cluster_state/own_share.h"
#include "keyspace/cluster_state/replica_disks.h"
#include "keyspace/key_refused.h"
#include "node/leaderless/quorum/digest_op.h"
#include "node/leaderless/quorum/join_op.h"
#include "node/leaderless/quorum/write_op.h"
#include "node/leaderless/repair/catch_up.h"
#include "node/local/clients/key_waits.h"
#include "node/local/dispatch/script_retry.h"
#include "node/routing/local_read.h"
#include "resp/number.h"

namespace torc {
namespace {

constexpr std::string_view kWalkIsBehind =
    "TRYAGAIN A node is catching up after a failover. At consistency level ONE the command runs anyway, and "
    "may "
    "miss keys";

/// The MOVED error; nothing if the peer hasn't announced its address for clients.
std::optional<std::string> moved_to(const Peer* peer, SlotId slot, EndpointType type) {
    if (peer == nullptr || peer->client.port == 0) return std::nullopt;
    const std::string& host = !peer->client.host.empty() ? peer->client.host : peer->bus.host;
    if (host.empty()) return std::nullopt;
    const uint16_t port = peer->cluster_client_port != 0 ? peer->cluster_client_port : peer->client.port;
    return fmt::format("MOVED {} {}:{}", slot, preferred_host(type, host, peer->hostname), port);
}

/// A read whose digests differ runs again, and must not see a write that its client has sent after it. A
/// write of anything but one key may reach beyond `shard`, and so may a client that the write wakes.
bool may_overtake_read(const RouteInput& in, ShardId shard) {
    const bool stays_in_shard = in.command.one_key && !runs_script(in.spec()) && !may_add_elements(in.spec());
    return std::ranges::any_of(in.client.cluster.reads, [&](ShardId read) {
        return !stays_in_shard || read == shard || read == ReadUnderWay::kAnyShard;
    });
}

bool names_several_keys(const CommandRules& rules, const RouteInput& in) {
    if (in.command.one_key) return false;
    size_t keys = 0;
    rules.for_each_key(in, [&](std::string_view) { ++keys; });
    return keys > 1;
}

/// Level `one` and `sloppy-quorum yes` prefer availability. With fewer than three copies, one failure would
/// otherwise stop all but the blind writes.
bool is_any_write_blind(const PeerLayer& peers, const RouteInput& in, const ShardPlan& replicas,
                        Consistency level) {
    const bool counts_locally = level == Consistency::local_quorum || level == Consistency::each_quorum;
    const auto is_local_owner = [](const Replica& replica) { return replica.owner && replica.local; };
    const size_t copies = counts_locally
                              ? static_cast<size_t>(std::ranges::count_if(replicas.replicas, is_local_owner))
                              : replicas.owners;
    return copies < 3 || level == Consistency::one ||
           peers.levels.sloppy_quorum(in.client) == SloppyQuorum::yes;
}

/// True if another datacenter may have renewed keys that look expired here, and the write must not undo that.
/// The levels are those at which KeyRouter::route_expiry() reads a majority of all replicas.
bool needs_remote_renewals(const PeerLayer& peers, const RouteInput& in, const ShardPlan& replicas,
                           Consistency level) {
    return !std::ranges::all_of(replicas.replicas, &Replica::local) && level != Consistency::local_quorum &&
           (in.spec().flags & kTransactionStep) == 0 &&
           CommandRules::blindness(in) != Blindness::overwrites &&
           !is_any_write_blind(peers, in, replicas, level) && !mutant("remote-renewal-missed");
}

ShardPlan without_refusing_disks(ShardPlan plan, const ReplicaDisks& disks) {
    for (Replica& replica : plan.replicas) replica.usable &= replica.self || !refuses_data(replica.disk);
    std::erase_if(plan.fallbacks, [&](NodeId node) { return refuses_data(disks.state_of(node)); });
    return plan;
}

}  // namespace

Routed KeyRouter::route(const RouteInput& in, SlotId slot, Access access) {
    ClusterClient& state = in.client.cluster;
    const ShardId shard = shard_of(slot);
    const bool write = access == Access::write;
    if (__builtin_expect(state.attempt.join_met_disk_fault, 0))
        if (const Routed routed = avoid_disk_fault(in, shard, write); routed != Routed::here) return routed;
    const ShardPlan& plan = peers_.plans.plan(shard);
    if (!admit(in, plan, write)) return Routed::refused;

    // The shard's coordinator coordinates these keys even if their policy leaves it without a copy.
    const Copies copies = copies_of_keys(in);
    const bool relays = write ? must_relay(in.client, plan, shard) : must_relay_read(in, plan, shard);
    if (write && holds_during_handover(in, shard, relays)) return Routed::wait;
    if (state.attempt.joined && !relays) {  // it has had its quorum read
        if (!write || !needs_backing(in.client, true)) return Routed::here;
        const Use use = state.attempt.is_blind ? Use::blind_write : Use::write;
        const Need need = peers_.own_copy.need_of(shard, use, peers_.levels.level(in.client, true), copies);
        return need == Need::wait ? hold_write(in, shard, use, copies) : Routed::here;
    }
    state.attempt.joined = false;
    if (write && may_overtake_read(in, shard)) return in.wait_for_replies();
    if (__builtin_expect(state.must_hold || state.must_queue_here(write), 0))
        return forward_or_redirect(in, slot, plan, write);
    const bool runs_here = (!in.is_from_client() && !relays) || plan.best < 0 || plan.best == plan.self ||
                           (!write && may_read_here(in, peers_.plans.plan(shard, copies), slot));
    // EXEC is forwarded by its own router, which has just decided otherwise.
    if (!runs_here && runs_queue(in.spec()) && !in.is_from_client() &&
        peers_.paused.pause(in.client, PauseReason::handover, nullptr))
        return Routed::wait;
    if (!runs_here) return forward_or_redirect(in, slot, plan, write);
    return write ? route_write_here(in, shard, copies) : route_read_here(in, shard, copies, access);
}

inline Routed KeyRouter::route_read_here(const RouteInput& in, ShardId shard, Copies copies, Access access) {
    if (const Routed routed = wait_for_catch_up(in, shard); routed != Routed::here) return routed;
    const Consistency level = peers_.levels.level(in.client, false);
    const Need need = peers_.own_copy.need_of(shard, Use::read, level, copies);
    if (need != Need::nothing && !can_read(in, peers_.plans.plan(shard, copies), level))
        return Routed::refused;
    const bool runs_at_once = need == Need::nothing || (need == Need::digests && access == Access::read);
    if (runs_at_once && !in.client.cluster.request.must_join && !lacks_handoff(in)) return Routed::here;
    return read_quorum_first(in, shard, {.level = level}, false);
}

inline Routed KeyRouter::route_write_here(const RouteInput& in, ShardId shard, Copies copies) {
    if (const Routed routed = wait_for_catch_up(in, shard); routed != Routed::here) return routed;
    const ShardPlan& replicas = peers_.plans.plan(shard, copies);
    const Consistency level = peers_.levels.level(in.client, true);
    const Use use = use_of_write(in, replicas, level);
    ClusterClient::Attempt& attempt = in.client.cluster.attempt;
    attempt.is_blind = use == Use::blind_write;
    attempt.adds_blindly = attempt.overwrites_blindly = false;
    if (!can_write(in, replicas, level, rules_.bytes_added(in))) return Routed::refused;
    Need need =
        mutant("stale-coordinator") ? Need::nothing : peers_.own_copy.need_of(shard, use, level, copies);
    const bool may_miss_renewals =
        need == Need::nothing && needs_remote_renewals(peers_, in, replicas, level);
    attempt.may_miss_renewals = may_miss_renewals && !in.client.cluster.command.needs_majority;
    if (may_miss_renewals && in.client.cluster.command.needs_majority) need = Need::quorum_read;
    const bool is_strict = ConsistencyLevels::strict(in.client);
    if (need == Need::nothing && !is_strict && (in.spec().flags & kReadsQuorumFirst) == 0 &&
        !lacks_handoff(in))
        return Routed::here;
    if (need == Need::wait) return hold_write(in, shard, use, copies);
    attempt.adds_blindly = need == Need::live_read && !in.client.cluster.command.needs_majority &&
                           CommandRules::blindness(in) == Blindness::adds && !mutant("expired-key-emptied");
    attempt.overwrites_blindly = need == Need::live_read && !is_any_write_blind(peers_, in, replicas, level);
    // A write must find every earlier write that a majority has acknowledged.
    JoinTerms terms{.must = is_strict, .needs_level = need == Need::quorum_read};
    if (terms.needs_level && level == Consistency::local_quorum) terms.level = level;
    terms.skips_suspects = need == Need::live_read && !is_strict && needs_backing(in.client, true);
    // The last writes of a fallback coordinator, before it handed the shard over, may be on that node alone.
    terms.all_alive = !needs_backing(in.client, true) && replicas.self_owns() &&
                      peers_.cluster.settled(shard) && !peers_.plans.is_handed_over(shard);
    return read_quorum_first(in, shard, terms, true);
}

inline Use KeyRouter::use_of_write(const RouteInput& in, const ShardPlan& replicas, Consistency level) const {
    if (is_any_write_blind(peers_, in, replicas, level) || mutant("every-write-blind"))
        return Use::blind_write;
    if (CommandRules::blindness(in) == Blindness::none || in.client.cluster.command.needs_majority)
        return Use::write;
    // Without fallback replicas, a blind write needs a majority like any other.
    return !peers_.levels.sloppy(in.client) && peers_.own_copy.uses_backing() ? Use::write : Use::blind_write;
}

bool KeyRouter::needs_backing(const ClientCore& client, bool write) const {
    return peers_.own_copy.uses_backing() && peers_.levels.level(client, write) != Consistency::one;
}

Routed KeyRouter::hold_write(const RouteInput& in, ShardId shard, Use use, Copies copies) {
    const Consistency level = peers_.levels.level(in.client, true);
    return waits_.hold(in, [this, &client = in.client, shard, use, level, copies] {
        return peers_.own_copy.need_of(shard, use, level, copies) != Need::wait ||
               must_relay(client, peers_.plans.plan(shard), shard);
    });
}

/// Returns false, and sets the error, if the command can't run on any node.
bool KeyRouter::admit(const RouteInput& in, const ShardPlan& plan, bool write) {
    ClusterClient& state = in.client.cluster;
    if (__builtin_expect(plan.replicas.empty(), 0)) {
        in.error = kNotInACluster;
        return false;
    }
    if (__builtin_expect(state.attempt.join_failed, 0)) {
        if (!state.command.was_damaged) ClusterCounters::add(peers_.cluster.counters.no_replicas);
        in.error = state.command.was_damaged
                       ? "CORRUPT this node's copy of the key is damaged, and too few of the "
                         "other replicas can be asked for it"
                       : "NOREPLICAS too few replicas answered in time";
        return false;
    }
    return apply_policies(in, write);
}

/// For a command whose quorum read this node couldn't merge into its copy. If no disk is better, a read goes
/// to a replica that has less to merge. If it can't, the result is Routed::here, and it merges without the
/// log.
Routed KeyRouter::avoid_disk_fault(const RouteInput& in, ShardId shard, bool write) {
    ClusterClient& state = in.client.cluster;
    const NodeId newer_replica = std::exchange(state.attempt, {}).newer_replica;
    const DiskState fault = std::max(peers_.cluster.disk.load(), DiskState::unreadable);
    if (peers_.local.waits_for_better_disk(in.client, shard, fault)) return Routed::wait;
    if (newer_replica != 0 && (in.spec().flags & kReadonly) != 0 && !may_wait_for_elements(in.spec()) &&
        state.command.other_shards == nullptr) {
        ForwardedRequest request;
        packer_.pack(request.commands, in.client, in.spec(), in.args);
        request.shard = shard;
        request.node = newer_replica;
        state.forwards_astray = true;
        return forwarder_.forward(in.client, std::move(request));
    }
    if (!write && peers_.local.may_merge_unlogged() && !std::exchange(state.command.merges_unlogged, true))
        return Routed::here;
    return peers_.local.log_refuses_data() ? in.refuse(rules_.log_error()) : in.refuse(kKeyReadFailed);
}

bool KeyRouter::add_policies_of_keys(const RouteInput& in, bool write) {
    ClusterClient& state = in.client.cluster;
    rules_.for_each_key(in, [&](std::string_view key) { peers_.levels.add_key(state, key); });
    if (!write || !state.policy || (in.spec().flags & kTransactionStep) != 0) return true;
    const auto fits = [limit = state.policy->max_entry_bytes](std::string_view word) {
        return word.size() <= limit;
    };
    const auto all_fit = [&](const QueuedCommand& queued) { return std::ranges::all_of(queued.words, fits); };
    if (runs_queue(in.spec()) ? std::ranges::all_of(in.client.state->queue, all_fit)
                              : std::ranges::all_of(in.args, fits))
        return true;
    in.error = "ERR entry is larger than its key's policy allows (max-entry)";
    return false;
}

Copies KeyRouter::copies_of_keys(const RouteInput& in) {
    const KeyPlacement& placement = peers_.cluster.placement;
    if (__builtin_expect(placement.is_plain(), 1)) return kAllOwners;
    Copies copies = 0;
    rules_.for_each_cell_name(
        in, [&](std::string_view name) { copies = std::max(copies, placement.copies(name)); });
    return copies == 0 ? kAllOwners : copies;
}

bool KeyRouter::lacks_handoff(const RouteInput& in) {
    const Topology& topology = peers_.plans.topology();
    if (__builtin_expect(topology.former_replicas.empty(), 1)) return false;
    bool lacks = false;
    rules_.for_each_cell_name(in, [&](std::string_view name) {
        lacks |= topology.lacking_handoff(peers_.cluster.placement.copies(name))[shard_of(key_slot(name))];
    });
    return lacks;
}

/// WATCH and EXEC aren't relayed, since they belong to a session on this node.
bool KeyRouter::must_relay_read(const RouteInput& in, const ShardPlan& plan, ShardId shard) const {
    if (const FirstRead* const first = in.client.cluster.request.first_read.get();
        first && first->skipped_coordinator)
        return plan.best >= 0 && plan.best != plan.self;
    return __builtin_expect(plan.self_yields(), 0) && (in.spec().flags & kReadonly) != 0 &&
           must_relay(in.client, plan, shard);
}

/// After a ring step, the previous coordinator may not have the new ring yet.
bool KeyRouter::holds_during_handover(const RouteInput& in, ShardId shard, bool relays) {
    const auto is_over = [this, shard] { return !peers_.plans.was_reassigned(shard, kRingSpreadsMs); };
    const bool is_relayed = in.client.cluster.request.relayed;
    if (__builtin_expect(is_over() && !is_relayed, 1) || needs_backing(in.client, true)) return false;
    return (!relays && !is_over() && peers_.paused.pause(in.client, PauseReason::handover, is_over)) ||
           (is_relayed && peers_.handover.holds_until_taken(in.client, shard));
}

Routed KeyRouter::route_flush(const RouteInput& in) {
    const std::optional<ShardId> flushed = flushed_shard(in.args[1]);
    if (!flushed) return Routed::here;  // the command reports the error
    const ShardId shard = *flushed;
    const ShardPlan& plan = peers_.plans.plan(shard);
    if (must_relay(in.client, plan, shard) || (!plan.self_owns() && plan.best >= 0))
        return forward_or_redirect(in, static_cast<SlotId>(shard * kSlotsPerShard), plan, true);
    const Consistency level = peers_.levels.level(in.client, true);
    in.client.cluster.attempt.is_blind = is_any_write_blind(peers_, in, plan, level);
    if (level == Consistency::one) return Routed::here;
    if (needs_backing(in.client, true) && plan.best != plan.self)
        return hold_write(in, shard, Use::write, kAllOwners);
    if (needs_backing(in.client, true))
        return waits_.await_whole_shards(in, ShardSet().set(shard), level, kWalkIsBehind);
    if (holds_during_handover(in, shard, false)) return Routed::wait;
    const Routed routed = catch_up_for_walk(in, ShardSet().set(shard));
    return routed == Routed::here && catch_up_.holds(in.client, shard) ? Routed::wait : routed;
}

/// Backing says nothing of the writes that another datacenter has acknowledged.
Routed KeyRouter::route_expiry(const RouteInput& in) {
    const ShardId shard = shard_of(key_slot(in.args[1]));
    ClusterClient& state = in.client.cluster;
    if (state.attempt.join_failed || state.attempt.join_met_disk_fault || !peers_.own_copy.may_expire(shard))
        return in.refuse("TRYAGAIN other replicas may have renewed the keys");
    if (state.attempt.joined || !peers_.plans.ring().state().has_several_datacenters()) return Routed::here;
    (void)apply_policies(in, false);
    const Consistency level = peers_.levels.level(in.client, true);
    if (level == Consistency::one) return Routed::here;
    const Consistency read = level == Consistency::local_quorum ? level : Consistency::quorum;
    return read_quorum_first(in, shard, {.level = read, .must = false, .needs_level = true}, true);
}

Routed KeyRouter::catch_up_for_walk(const RouteInput& in, const ShardSet& assigned) {
    if (has_only_linearizable_cells(peers_.plans.ring())) return Routed::here;
    if (peers_.own_copy.uses_backing()) {
        if (mutant("stale-walk")) return Routed::here;
        const Consistency level = peers_.levels.level(in.client, false);
        const bool has_list = in.client.cluster.request.walked_shards != nullptr;
        return waits_.await_whole_shards(in, has_list ? assigned : assigned | waits_.shown_shards(), level,
                                         kWalkIsBehind);
    }
    if (catch_up_.holds_walk(in.client, assigned)) return Routed::wait;
    return in.client.cluster.attempt.is_behind ? in.refuse(kWalkIsBehind) : Routed::here;
}

bool KeyRouter::must_relay(const ClientCore& client, const ShardPlan& plan, ShardId shard) const {
    if (plan.best < 0 || plan.best == plan.self) return false;
    if (plan.self_stepped_down() ||
        (needs_backing(client, true) && waits_.should_pass_on(client, plan, shard)))
        return true;
    // Otherwise a relayed command is relayed again only if it has met a fault of this node's disk.
    if (client.cluster.request.relayed)
        return plan.self_yields() && peers_.paused.waited_ms(client, PauseReason::disk) > 0;
    if (plan.self_yields() || peers_.plans.was_reassigned(shard)) return true;
    const Replica& best = plan.replicas[static_cast<size_t>(plan.best)];
    return best.ceded || (plan.self_owns() && !plan.taken && best.alive && best.settled);
}

bool KeyRouter::may_read_here(const RouteInput& in, const ShardPlan& replicas, SlotId slot) const {
    if (!names_several_keys(rules_, in)) return LocalRead(peers_, in, false).serves(replicas, slot);
    LocalRead read(peers_, in, true);
    bool serves_all = true;
    rules_.for_each_key(in, [&](std::string_view key) {
        serves_all = serves_all && read.serves(replicas, rules_.slot_of(in, key));
    });
    return serves_all;
}

bool KeyRouter::redirects(const RouteInput& in, SlotId slot, NodeId target, bool write) {
    // A client that takes this node for a replica may read here without READONLY. After a redirect it would
    // come back again and again.
    if ((!write && peers_.plans.ring().owns(peers_.cluster.self, shard_of(slot))) || !in.is_from_client() ||
        in.client.state->user == kPeerUser)  // a connection inside the process can't go elsewhere
        return false;
    // A client finds a key's node by the key's own slot.
    bool is_colocated = false;
    rules_.for_each_key(
        in, [&](std::string_view key) { is_colocated |= rules_.slot_of(in, key) != key_slot(key); });
    if (is_colocated) return false;
    // With two ports, only cluster clients are redirected, and only to the node that the slot map names.
    const Topology& topology = peers_.plans.topology();
    if (in.client.state->port_view != PortView::mixed &&
        (view_of_client(*in.client.state) != PortView::cluster_node ||
         target != mapped_primary(topology, peers_.cluster.self, shard_of(slot))))
        return false;
    const auto moved = moved_to(topology.peer(target), slot, peers_.local.settings().preferred_endpoint());
    if (!moved) return false;
    ClusterCounters::add(peers_.cluster.counters.redirects);
    in.error = *moved;
    return true;
}

Routed KeyRouter::forward_or_redirect(const RouteInput& in, SlotId slot, const ShardPlan& plan, bool write) {
    if (may_wait_for_elements(in.spec()) && !in.client.replies->empty()) return in.wait_for_replies();
    if (peers_.local.settings().cluster_redirect.load(std::memory_order_relaxed) &&
        redirects(in, slot, coordinator_of(plan), write))
        return Routed::refused;
    ForwardedRequest request;
    packer_.pack(request.commands, in.client, in.spec(), in.args);
    request.write = write;
    request.resendable = is_resendable(in.spec());
    request.gives_up_on_suspect = &in.spec() == &kFlushShardCommand;  // flush_part.h
    request.keys = rules_.touched_keys(in);
    request.shard = shard_of(slot);
    if (__builtin_expect(in.client.cluster.must_hold, 0))
        return forwarder_.hold(in.client, std::move(request));
    request.is_on_path = in.is_from_client() && !may_wait_for_elements(in.spec());
    if (__builtin_expect(may_wait_for_elements(in.spec()), 0)) {
        request.waits = in.client.cluster.waits_elsewhere = true;
        request.deadline_ms = peers_.clock.now_ms() + kForeverMs;
    }
    return forwarder_.forward(in.client, std::move(request));
}

Routed KeyRouter::route_unnamed_keys(const RouteInput& in) {
    if (rules_.may_touch_any_key(in) && rules_.is_write(in)) {
        const ShardPlan& plan = peers_.plans.plan(0);
        in.client.cluster.attempt.is_blind =
            is_any_write_blind(peers_, in, plan, peers_.levels.level(in.client, true));
        // A comparison would let a write run that no replica acknowledges.
        if (needs_backing(in.client, true) && peers_.plans.ring().traits().has_one_coordinator &&
            plan.best != plan.self)
            return hold_write(in, 0, Use::write, kAllOwners);
    }
    return wait_for_catch_up(in, 0);
}

/// Returns Routed::here unless the command may use keys that it doesn't name, and must wait for them.
Routed KeyRouter::wait_for_catch_up(const RouteInput& in, ShardId shard) {
    if (__builtin_expect(!rules_.may_touch_any_key(in), 1)) return Routed::here;
    const bool write = rules_.is_write(in);
    const bool may_be_stale = peers_.levels.level(in.client, write) == Consistency::one;
    ClusterClient& state = in.client.cluster;
    // A transaction that can't be taken back must not begin on a stale copy.
    if (!may_be_stale && holds_for_any(in.client, in.spec(), is_irreversible))
        state.command.needs_catch_up = true;
    const bool does_without_majority = write && peers_.levels.sloppy_quorum(in.client) == SloppyQuorum::yes &&
                                       !peers_.own_copy.has_live_majority(shard);
    if (needs_backing(in.client, write) && !does_without_majority)
        return wait_until_current(in, shard, write);
    if ((write || !may_be_stale) && catch_up_.holds(in.client, shard)) return Routed::wait;
    if (may_be_stale) state.attempt.is_behind = false;
    return state.attempt.is_behind && state.command.needs_catch_up ? in.refuse(kUndeclaredKeyIsCatchingUp)
                                                                   : Routed::here;
}

/// Most scripts use only their declared keys. So a script waits only after it was taken back for another key.
Routed KeyRouter::wait_until_current(const RouteInput& in, ShardId shard, bool write) {
    ClusterClient& state = in.client.cluster;
    const ShardSet shards =
        peers_.plans.ring().traits().has_one_coordinator ? ~ShardSet() : ShardSet().set(shard);
    // A write on another node than the coordinator waits anyway, and is then passed on.
    if (!state.command.needs_catch_up || (write && remote_coordinator_of(peers_.plans.plan(shard)) != 0)) {
        state.attempt.is_behind = !state.attempt.caught_up && waits_.not_current(shards).any();
        return Routed::here;
    }
    state.attempt.is_behind = false;
    return waits_.await_whole_shards(in, shards, peers_.levels.level(in.client, write),
                                     kUndeclaredKeyIsCatchingUp);
}

/// Returns false, and sets the error, if so many replicas are declared down that the level can't be met.
inline bool KeyRouter::can_read(const RouteInput& in, const ShardPlan& replicas, Consistency level) {
    if (__builtin_expect(replicas.all_near, 1)) return true;
    const Quorum usable = Quorum::of_usable_owners(replicas, level);
    if (usable.met()) return true;
    ClusterCounters::add(peers_.cluster.counters.no_replicas);
    in.error = fmt::format("NOREPLICAS not enough replicas are up to answer the read ({} of {})",
                           usable.have(), usable.need());
    return false;
}

/// Returns false, and sets the error, if this node can't coordinate a write that adds so many bytes.
bool KeyRouter::can_write(const RouteInput& in, const ShardPlan& replicas, Consistency level,
                          uint64_t bytes) {
    if (__builtin_expect(rules_.is_out_of_memory(), 0)) {
        in.error = kOutOfMemory;
        return false;
    }
    if (__builtin_expect(bytes == 0 ? peers_.local.log_is_failing() : peers_.local.log_refuses_data(bytes),
                         0)) {
        in.error = rules_.log_error();
        return false;
    }
    unsigned have = 0, need = 0;
    const auto terms = WriteOp::Terms{level, peers_.levels.sloppy_quorum(in.client)}.for_write(
        in.client.cluster.attempt.is_blind);
    if (!WriteOp::possible(replicas, terms, have, need)) {
        ClusterCounters::add(peers_.cluster.counters.no_replicas);
        in.error = fmt::format("NOREPLICAS not enough replicas are up to acknowledge the write ({} of {})",
                               have, need);
        return false;
    }
    const Topology& topology = peers_.plans.topology();
    if (__builtin_expect(!topology.has_disk_faults, 1) || bytes == 0 ||
        WriteOp::possible(without_refusing_disks(replicas, {topology, peers_.cluster}), terms, have, need))
        return true;
    in.error = kReplicasLackRoom;
    return false;
}

Routed KeyRouter::read_quorum_first(const RouteInput& in, ShardId shard, JoinTerms terms, bool write) {
    const ShardPlan& replicas = peers_.plans.plan(shard, copies_of_keys(in));
    const bool may_have_moved =
        !peers_.cluster.placement.is_plain() && (!peers_.cluster.settled(shard) || lacks_handoff(in));
    const bool repairs_next_owner = in.client.cluster.request.must_join && replicas.replicas.size() > 1;
    if (replicas.owners == 1 && replicas.self_owns() && !may_have_moved && !repairs_next_owner)
        return Routed::here;
    if ((in.spec().flags & kTransactionStep) != 0) {  // its lock table is that of one datacenter
        if (write) terms.level = Consistency::local_quorum;
        terms.must = true;
        terms.skips_suspects = false;
    }
    return read_replicas(in, shard, terms, write);
}

Routed KeyRouter::read_replicas(const RouteInput& in, ShardId shard, JoinTerms terms, bool write) {
    ClusterClient::Command& command = in.client.cluster.command;
    terms.merges_unlogged = command.merges_unlogged;
    terms.needs_former_replicas = terms.must || terms.needs_level || !peers_.levels.sloppy(in.client);
    const bool is_replica = peers_.cluster.placement.is_plain() && peers_.plans.plan(shard).self_owns();
    if (command.pins == nullptr && (!is_replica || command.other_shards != nullptr)) {
        command.pins = std::make_unique<CopyPins>(peers_.cluster.pinned_copies);
        rules_.for_each_cell_name(in, [&](std::string_view name) { command.pins->add(name); });
    }
    const bool all_shards = peers_.plans.ring().traits().has_one_coordinator;
    std::vector<std::string> keys;
    rules_.for_each_cell_name(in, [&](std::string_view key) {
        if (all_shards || shard_of(key_slot(key)) == shard) keys.emplace_back(key);
    });
    if (terms.own_damaged && command.damaged_keys != nullptr) {  // a script may not have declared them
        std::erase_if(keys, [&](const std::string& key) { return command.damaged_keys->contains(key); });
        keys.insert(keys.end(), command.damaged_keys->begin(), command.damaged_keys->end());
    }
    // The write must not pass a lock that only other replicas know.
    if (write && peers_.plans.ring().traits().has_transactions && is_replica &&
        (in.spec().flags & kTransactionStep) == 0)
        keys.push_back(lock_table_name(shard, false, peers_.cluster.datacenter));
    // A write needs the other half of the time for its replication.
    const int64_t timeout_ms =
        std::min(peers_.replica_timeout_ms(in.client), peers_.clock.request_timeout_ms() / (write ? 2 : 1));
    JoinOp& op = peers_.ops.add(
        std::make_unique<JoinOp>(peers_, reconciler_, in.client, shard, std::move(keys), terms), timeout_ms);
    in.client.pause = Pause::routing;  // the attempt goes on
    if (op.start()) peers_.ops.remove(op.number);
    return Routed::wait;
}

}  // namespace torc
