// TORC.RING, TORC.MEMBERS, TORC.DRAIN, TORC.REPAIR: what an operator of the ring needs beyond CLUSTER.
// Actions are begun, not waited for, but for TORC.REPAIR and changes of linearizable keys, which answer when
// they have ended.
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "base/types.h"
#include "cluster/ring/level_steps.h"
#include "commands/cluster/cluster_map.h"
#include "commands/cluster/clustered.h"
#include "commands/cluster/ring_change.h"
#include "commands/cluster/step_check.h"
#include "commands/cluster/torc_colocate.h"
#include "commands/errors.h"
#include "commands/families.h"
#include "commands/help_reply.h"
#include "commands/server/reply_field.h"
#include "resp/number.h"

namespace torc {
namespace {
namespace torc_ring_cc {

struct Share {
    uint64_t first = 0;   // slots in whose preference list the node stands first
    uint64_t copies = 0;  // slots of which it holds a copy
};

std::map<NodeId, Share> shares_of(const ClusterPicture& picture) {
    std::map<NodeId, Share> shares;
    for (const ClusterNode& node : picture.nodes)
        if (node.in_ring) shares[node.id];
    for (const ClusterRange& range : picture.ranges) {
        const uint64_t slots = range.slots.last - range.slots.first + 1u;
        for (const NodeId owner : range.owners) shares[owner].copies += slots;
        if (!range.owners.empty()) shares[range.owners.front()].first += slots;
    }
    return shares;
}

/// Fullest node over the mean, by slots held per vnode; 1 is even. A joiner that owns nothing yet counts not.
double balance_of(const ClusterPicture& picture, const std::map<NodeId, Share>& shares) {
    double slots = 0, weights = 0, fullest = 0;
    for (const ClusterNode& node : picture.nodes) {
        const auto share = shares.find(node.id);
        if (share == shares.end() || share->second.copies == 0) continue;
        const double weight = std::max<double>(node.vnodes, 1);
        const auto held = static_cast<double>(share->second.copies);
        slots += held;
        weights += weight;
        fullest = std::max(fullest, held / weight);
    }
    return slots == 0 ? 1 : fullest * weights / slots;
}

void reply_move(ReplyWriter& reply, const ClusterMove& move, int64_t now_ms) {
    reply.map(8);
    reply_field(reply, "kind", move_kind_name(move.kind));
    reply_field(reply, "node", move.subject == 0 ? "" : node_name(move.subject));
    reply_field(reply, "replaced", move.replaced == 0 ? "" : node_name(move.replaced));
    reply_field(reply, "shards-done", move.shards_done);
    reply_field(reply, "shards-total", move.shards_total);
    reply_field(reply, "keys", move.keys);
    reply_field(reply, "bytes", move.bytes);
    reply_field(reply, "seconds", std::max<int64_t>(now_ms - move.started_ms, 0) / 1000);
}

/// Scripts such as the Helm chart's take "one" to mean that they needn't ask for it.
std::string_view coordinators_of(const ClusterPicture& picture) {
    const bool has_several_nodes = std::ranges::count_if(picture.nodes, &ClusterNode::in_ring) > 1;
    if (picture.coordinators == Coordinators::provisional && has_several_nodes) return "one, provisionally";
    if (picture.has_one_coordinator) return "one";
    return picture.coordinators == Coordinators::one ? "one, once it can" : "all";
}

/// The fields that follow `move`, so that the earlier ones keep their places.
void reply_setting_and_spares(ReplyWriter& reply, const ClusterPicture& picture) {
    constexpr std::string_view kSettings[] = {"auto", "one", "all", "auto", "auto"};
    reply_field(reply, "coordinators-setting", kSettings[static_cast<size_t>(picture.coordinators)]);
    const auto spares = static_cast<size_t>(std::ranges::count_if(picture.nodes, &ClusterNode::spare));
    reply.bulk("spares");
    reply.array(spares);
    for (const ClusterNode& node : picture.nodes)
        if (node.spare) reply.bulk(node_name(node.id));
    reply_field(reply, "advice", spares != 0 && picture.coordinators == Coordinators::one ? kHowToShard : "");
}

void reply_levels(ReplyWriter& reply, const RingState& ring) {
    reply.bulk("linearizable");
    reply.array(ring.linearizable.prefixes.size());
    for (const std::string& prefix : ring.linearizable.prefixes) reply.bulk(prefix);
    reply_field(reply, "groups", ring.linearizable.empty() ? 0 : ring.has_one_group ? 1 : int64_t{kShards});
}

void ring(Call& call, ClusterView& view) {
    if (call.args.size() > 1)
        return call.reply.error("ERR wrong number of arguments for 'torc.ring' command");
    const ClusterPicture picture = view.picture();
    const auto shares = shares_of(picture);
    ReplyWriter& reply = call.reply;
    reply.map(14);
    reply_field(reply, "cluster-id", fmt::format("{:016x}", picture.cluster_id));
    reply_field(reply, "epoch", picture.epoch);
    reply_field(reply, "replication-factor", picture.replication_factor);
    reply_field(reply, "coordinators", coordinators_of(picture));
    reply_field(reply, "balance", fmt::format("{:.3f}", balance_of(picture, shares)));
    reply.bulk("members");
    reply.array(shares.size());
    for (const auto& [id, share] : shares) {
        reply.map(3);
        reply_field(reply, "id", node_name(id));
        reply_field(reply, "slots-first", share.first);
        reply_field(reply, "slots-held", share.copies);
    }
    reply.bulk("move");
    if (picture.move)
        reply_move(reply, *picture.move, call.now_ms);
    else
        reply.null();
    reply_setting_and_spares(reply, picture);
    const RingState state = view.ring();
    const ModeRow mode = mode_row(state.mode());
    reply_levels(reply, state);
    reply_field(reply, "transactions", mode.traits.has_transactions ? "yes" : "no");
    reply_field(reply, "mode", mode.name);
}

void reply_founding(Call& call, const std::optional<Result<void>>& outcome) {
    if (!outcome) return call.reply.error("ERR The cluster may still be created: see TORC.RING");
    if (!*outcome) return call.reply.error("ERR " + outcome->error().message);
    call.reply.ok();
}

void founding_ended(Call& call, ClusterView& view) {
    reply_founding(call, view.founding_outcome(static_cast<uint64_t>(call.client.block.arguments[0])));
}

/// Waits for the peers before EXEC. Only the command itself founds, because EXEC may still be refused.
bool prepare_create(NodeView& node, ClientState& client, std::span<const std::string> words) {
    ClusterView* const view = node.cluster();
    if (view != nullptr && client.founding_trial == 0)
        client.founding_trial = view->create(word_is(words.back(), "force"), /*is_trial=*/true).value_or(0);
    return view == nullptr || client.founding_trial == 0 || view->founding_outcome(client.founding_trial);
}

void create_cluster(Call& call, ClusterView& view) {
    const bool force = call.args.size() == 3 && word_is(call.args[2], "force");
    if (call.args.size() > 2 && !force) return call.reply.error(errors::kSyntax);
    if (const uint64_t trial = std::exchange(call.client.founding_trial, 0); trial != 0)
        if (const auto outcome = view.founding_outcome(trial); outcome && !*outcome)
            return reply_founding(call, outcome);
    const auto number = view.create(force, /*is_trial=*/false);
    if (!number) return call.reply.error(number.error().message);
    // A transaction can't pause, so its thread waits for the ring's sync, as for any administrative change.
    if (call.client.in_multi) view.await_founding(*number);
    if (const auto outcome = view.founding_outcome(*number); outcome || call.client.in_multi)
        return reply_founding(call, outcome);
    call.client.block = {.kind = Block::Kind::founding,
                         .arguments = {static_cast<int64_t>(*number), 0},
                         .finish = [](Call& later, bool) { clustered<founding_ended>(later); }};
}

void sync_clock(Call& call, ClusterView& view) {
    reply_result(call, view.sync_clock());
}

void force_remove(Call& call, ClusterView& view) {
    const ClusterPicture picture = view.picture();
    const ClusterNode* const node = ClusterMap(picture).find(call.args[2]);
    if (node == nullptr) return call.reply.error(fmt::format("ERR Unknown node {}", call.args[2]));
    if (node->id == picture.self) return call.reply.error("ERR A node can't remove itself: use TORC.DRAIN");
    if (!node->in_ring)
        return call.reply.error("ERR The node is not a member of the ring: use CLUSTER FORGET");
    if (!is_gone(*node)) return call.reply.error("ERR The node isn't down: TORC.DRAIN it, or stop it first");
    reply_result(call, view.force_remove(node->id));
}

void change_levels(Call& call, ClusterView& view, const LevelChange& change) {
    if (call.client.in_multi)
        return call.reply.error(
            "ERR Linearizable keys and their groups can't be changed inside a transaction");
    if (const auto wanted = change.applied_to(view.ring()); !wanted)
        return call.reply.error("ERR Nothing was changed: " + wanted.error().message);
    await_ring_change(call, view, change);
}

void ring_linearizable(Call& call, ClusterView& view) {
    const std::string_view verb = call.args[2];
    if (call.args.size() == 3 && word_is(verb, "list")) {
        const RingState ring = view.ring();
        call.reply.array(ring.linearizable.prefixes.size());
        for (const std::string& prefix : ring.linearizable.prefixes) call.reply.bulk(prefix);
        return;
    }
    const bool adds = word_is(verb, "add");
    if (call.args.size() != 4 || (!adds && !word_is(verb, "remove")))
        return call.reply.error(errors::kSyntax);
    change_levels(
        call, view,
        {adds ? LevelChange::Kind::add_prefix : LevelChange::Kind::remove_prefix, std::string(call.args[3])});
}

void choose_coordinators(Call& call, ClusterView& view, Coordinators coordinators) {
    const RingState ring = view.ring();
    if (const auto checked = ring.check_coordinators(coordinators); !checked)
        return call.reply.error("ERR " + checked.error().message);
    if (!ring.level_switch && !ring.colocation.is_changing() && !ring.regroups_with(coordinators))
        return reply_result(call, view.set_coordinators(coordinators));
    change_levels(call, view, {.kind = LevelChange::Kind::set_coordinators, .coordinators = coordinators});
}

/// AUTO shards a ring that has spares.
Coordinators automatic_setting(const ClusterView& view) {
    const RingState ring = view.ring();
    const bool grows = ring.coordinators == Coordinators::one && ring.has_spares() && view.figures().members_have_transactions;
    return grows || ring.coordinators == Coordinators::grown ? Coordinators::grown : Coordinators::automatic;
}

void set_coordinators(Call& call, ClusterView& view) {
    const std::string_view who = call.args[2];
    if (word_is(who, "one")) return choose_coordinators(call, view, Coordinators::one);
    if (word_is(who, "all")) return choose_coordinators(call, view, Coordinators::all);
    if (word_is(who, "auto")) return choose_coordinators(call, view, automatic_setting(view));
    call.reply.error(errors::kSyntax);
}

void set_replication_factor(Call& call, ClusterView& view) {
    const auto factor = parse_integer(call.args[2]);
    if (!factor || *factor < 1 || *factor > kMaxReplicationFactor)
        return call.reply.error(
            fmt::format("ERR The replication factor must be between 1 and {}", kMaxReplicationFactor));
    await_ring_change(call, view,
                      {.kind = LevelChange::Kind::set_factor, .replication_factor = static_cast<uint32_t>(*factor)});
}

std::string_view state_of(const ClusterNode& node) {
    switch (node.liveness) {
        case Liveness::alive:
            return "alive";
        case Liveness::suspect:
            return "suspect";
        case Liveness::down:
            return "down";
        case Liveness::left:
            return "left";
    }
    return "";
}

std::string_view role_of(const ClusterNode& node) {
    if (!node.in_ring) return "outside";
    if (node.joining) return "joining";
    return node.leaving ? "leaving" : "member";
}

void reply_member(ReplyWriter& reply, const ClusterNode& node, bool is_self, int64_t now_ms) {
    reply.map(14);
    reply_field(reply, "id", node_name(node.id));
    reply_field(reply, "self", is_self ? 1 : 0);
    reply_field(reply, "state", state_of(node));
    reply_field(reply, "ring", role_of(node));
    reply_field(reply, "client", fmt::format("{}:{}", node.client.host, node.client.port));
    reply_field(reply, "bus", fmt::format("{}:{}", node.bus.host, node.bus.port));
    reply_field(reply, "hostname", node.hostname);
    reply_field(reply, "datacenter", node.datacenter);
    reply_field(reply, "rack", node.rack);
    reply_field(reply, "vnodes", node.vnodes);
    reply_field(reply, "epoch", node.ring_epoch);
    reply_field(reply, "unsettled-shards", node.unsettled_shards);
    reply.bulk("clock-offset-ms");
    if (node.clock_offset_ms)
        reply.integer(*node.clock_offset_ms);
    else
        reply.null();
    reply.bulk("heard-ms-ago");
    if (is_self || node.last_heard_ms == 0)
        reply.null();
    else
        reply.integer(std::max<int64_t>(now_ms - node.last_heard_ms, 0));
}

void members(Call& call, ClusterView& view) {
    const ClusterPicture picture = view.picture();
    call.reply.array(picture.nodes.size());
    for (const ClusterNode& node : picture.nodes)
        reply_member(call.reply, node, node.id == picture.self, call.now_ms);
}

void drain(Call& call, ClusterView& view) {
    const bool force = call.args.size() == 2 && word_is(call.args[1], "force");
    if (call.args.size() > 1 && !force) return call.reply.error(errors::kSyntax);
    const ClusterPicture picture = view.picture();
    const std::string obstacle = force ? "" : obstacle_to_drain(view.ring(), picture.self, presence_in(picture));
    if (!obstacle.empty())
        return call.reply.error(fmt::format(
            "ERR This node can't be drained now: {}. Start or replace what is down first, or add FORCE", obstacle));
    reply_result(call, view.drain(force));
}

void reply_report(Call& call, const RepairReport& report) {
    ReplyWriter& reply = call.reply;
    const auto incomplete =
        std::ranges::count_if(report.shards, [](const ShardRoot& shard) { return !shard.complete; });
    reply.map(4);
    reply_field(reply, "keys-sent", report.keys_sent);
    reply_field(reply, "keys-received", report.keys_received);
    reply_field(reply, "incomplete", incomplete);
    reply.bulk("shards");
    reply.array(report.shards.size());
    for (const ShardRoot& shard : report.shards) {
        const int64_t first = int64_t{shard.shard} * kSlotsPerShard;
        reply.array(4);
        reply.integer(first);
        reply.integer(first + kSlotsPerShard - 1);
        reply.bulk(fmt::format("{:016x}", shard.root));
        reply.bulk(shard.complete ? "complete" : "incomplete");
    }
}

/// Block::arguments[0]: the repair's number.
void repair_ended(Call& call, ClusterView& view) {
    const auto report = view.repair_report(static_cast<uint64_t>(call.client.block.arguments[0]));
    if (!report)
        return call.reply.error(
            "ERR The repair continues in the background; this command stopped waiting for it");
    reply_report(call, *report);
}

void repair(Call& call, ClusterView& view) {
    SlotRange slots{0, kSlots - 1};
    if (call.args.size() != 1 && call.args.size() != 3)
        return call.reply.error("ERR wrong number of arguments for 'torc.repair' command");
    if (call.args.size() == 3) {
        const auto first = parse_integer(call.args[1]);
        const auto last = parse_integer(call.args[2]);
        if (!first || !last || *first < 0 || *last >= int64_t{kSlots})
            return call.reply.error("ERR Invalid or out of range slot");
        if (*first > *last)
            return call.reply.error(
                fmt::format("ERR start slot number {} is greater than end slot number {}", *first, *last));
        slots = {static_cast<SlotId>(*first), static_cast<SlotId>(*last)};
    }
    const auto number = view.start_repair(slots);
    if (!number) return call.reply.error(number.error().message);
    call.client.block = {.kind = Block::Kind::repair,
                         .arguments = {static_cast<int64_t>(*number), 0},
                         .finish = [](Call& later, bool) { clustered<repair_ended>(later); }};
}

void ring_help(Call& call, ClusterView&) {
    constexpr std::string_view kLines[] = {
        "(no subcommand)",
        "    Show the ring: its epoch, each member's share of the slots, and any move in progress.",
        "COLOCATE <LIST|ADD <pattern> ...|REMOVE <pattern> ...|AUTO <ON|OFF>>",
        "    Store keys that are used together in one slot. A pattern is a key, or a prefix followed by '*'.",
        "    A sharded ring learns such rules by itself unless AUTO is OFF. All members must be up.",
        "COORDINATORS <AUTO|ONE|ALL>",
        "    ONE: a single node coordinates all keys, so commands, scripts and transactions may combine any",
        "    keys; the next node takes over if it fails. For rings in which every node holds every key.",
        "    ALL: each node coordinates its share of the keys, and spare nodes are given one.",
        "    AUTO: like ALL, until a command needs keys of several slots; then ONE.",
        "    Any of the three ends the provisional mode of a new ring, in which one node coordinates.",
        "CREATE [FORCE]",
        "    Create a new cluster, which the nodes that wait for their seeds then join. Send it once, to one",
        "    node. FORCE: create it even if some of cluster-seeds are down.",
        "FORCE-REMOVE <node-id>",
        "    Remove a dead node at once, without a vote, and ban its id for good. Use it only when no",
        "    majority of the members is left: data that only the dead node held is lost.",
        "REPLICATION-FACTOR <copies>",
        "    Change the number of copies of each key per datacenter. All members must be up. The data moves",
        "    in the background; asking for the present factor aborts that.",
        "SYNC-CLOCK",
        "    Set the cluster time, by which keys expire, to the median of the machines' clocks.",
        "LINEARIZABLE <ADD <prefix>|REMOVE <prefix>|LIST>",
        "    Make the keys with a prefix linearizable or leaderless again, or list the prefixes. The empty",
        "    prefix means all keys. All members must be up; commands on these keys wait during the change.",
    };
    reply_help(call, "TORC.RING", kLines);
}

constexpr uint64_t kSteering = kAdmin | kNoScript | kStale;

constexpr CommandSpec kRingSubcommands[] = {
    {"colocate", -3, kSteering, kAdminSlow, {}, clustered<ring_colocate>},
    {"coordinators", 3, kSteering, kAdminSlow, {}, clustered<set_coordinators>},
    before_exec({"create", -2, kSteering, kAdminSlow, {}, clustered<create_cluster>}, prepare_create),
    {"force-remove", 3, kSteering, kAdminSlow, {}, clustered<force_remove>},
    {"help", 2, kLoading | kStale, kCatSlow, {}, clustered<ring_help>},
    {"linearizable", -3, kSteering, kAdminSlow, {}, clustered<ring_linearizable>},
    {"replication-factor", 3, kSteering | kNoMulti, kAdminSlow, {}, clustered<set_replication_factor>},
    {"sync-clock", 2, kSteering, kAdminSlow, {}, clustered<sync_clock>},
};

constexpr CommandSpec kCommands[] = {
    {"torc.drain", -1, kSteering | kRunsOnNamedNode, kAdminSlow, {}, clustered<drain>},
    {"torc.members", 1, kStale | kRunsOnNamedNode, kCatSlow, {}, clustered<members>},
    {"torc.repair", -1, kSteering | kNoMulti, kAdminSlow, {}, clustered<repair>},
    {"torc.ring", -1, kStale, kCatSlow, {}, clustered<ring>, kRingSubcommands},
};

}  // namespace torc_ring_cc
}  // namespace

std::span<const CommandSpec> torc_ring_commands() {
    return torc_ring_cc::kCommands;
}

}  // namespace torc
