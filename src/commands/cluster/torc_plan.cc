// TORC.PLAN shows which shards would move if a node joined, left or were replaced. It changes nothing,
// and refuses what the change itself would refuse.
#include <fmt/format.h>

#include "cluster/ring/ring_preview.h"
#include "commands/cluster/clustered.h"
#include "commands/cluster/step_check.h"
#include "commands/families.h"
#include "commands/help_reply.h"
#include "commands/server/reply_field.h"
#include "resp/number.h"

namespace torc {
namespace {
namespace torc_plan_cc {

constexpr uint32_t kUsualVnodes = 16;

/// Returns an id that the ring doesn't use, for the planned node.
NodeId unknown_id(const RingState& ring) {
    NodeId id = UINT64_MAX;
    while (ring.member(id) != nullptr || std::ranges::find(ring.barred, id) != ring.barred.end()) --id;
    return id;
}

void reply_plan(Call& call, const ClusterView& view, const Result<RingState>& begun, NodeId newcomer) {
    if (!begun) return call.reply.error("ERR " + begun.error().message);
    const ClusterPicture picture = view.picture();
    if (const std::string obstacle = obstacle_of_absence(view.ring(), *begun, presence_in(picture, newcomer));
        !obstacle.empty())
        return call.reply.error("ERR " + obstacle);
    const std::vector<ShareChange> changes = preview_move(*begun);
    uint64_t moved = 0;
    for (const ShareChange& change : changes) moved += change.gained;
    ReplyWriter& reply = call.reply;
    reply.map(2);
    reply_field(reply, "slots-moved", moved * kSlotsPerShard);
    reply.bulk("members");
    reply.array(changes.size());
    for (const ShareChange& change : changes) {
        reply.map(4);
        reply_field(reply, "id", change.id == newcomer ? "new" : node_name(change.id));
        reply_field(reply, "slots-held", uint64_t{change.now} * kSlotsPerShard);
        reply_field(reply, "slots-then", uint64_t{change.then} * kSlotsPerShard);
        reply_field(reply, "slots-received", uint64_t{change.gained} * kSlotsPerShard);
    }
}

/// JOIN [vnodes [rack [datacenter]]]. The defaults are this node's values.
void join(Call& call, ClusterView& view) {
    if (call.args.size() > 5)
        return call.reply.error("ERR wrong number of arguments for 'torc.plan|join' command");
    const RingState ring = view.ring();
    const RingMember* const self = ring.member(view.self());
    RingMember newcomer = self == nullptr ? RingMember{0, "", "", kUsualVnodes} : *self;
    newcomer.id = unknown_id(ring);
    if (call.args.size() > 2) {
        const auto vnodes = parse_integer(call.args[2]);
        if (!vnodes || *vnodes < 1 || *vnodes > kMaxVnodes)
            return call.reply.error(fmt::format("ERR vnodes must be between 1 and {}", kMaxVnodes));
        newcomer.vnodes = static_cast<uint32_t>(*vnodes);
    }
    if (call.args.size() > 3) newcomer.rack = call.args[3];
    if (call.args.size() > 4) newcomer.datacenter = call.args[4];
    reply_plan(call, view, begin_join(ring, newcomer), newcomer.id);
}

void leave(Call& call, ClusterView& view) {
    const auto node = parse_node_name(call.args[2]);
    if (!node) return call.reply.error(fmt::format("ERR Unknown node {}", call.args[2]));
    const RingState ring = view.ring();
    const ClusterPicture picture = view.picture();
    const RingStep step = drain_step(ring, *node, presence_in(picture));
    const bool has_spare = step.kind == RingStep::Kind::replace;
    reply_plan(call, view, has_spare ? begin_replace(ring, step.member, *node) : begin_leave(ring, *node), 0);
}

void replace(Call& call, ClusterView& view) {
    const RingState ring = view.ring();
    const auto node = parse_node_name(call.args[2]);
    const RingMember* const replaced = node ? ring.member(*node) : nullptr;
    if (replaced == nullptr) return call.reply.error(fmt::format("ERR Unknown node {}", call.args[2]));
    RingMember newcomer = *replaced;
    newcomer.id = unknown_id(ring);
    reply_plan(call, view, begin_replace(ring, newcomer, *node), newcomer.id);
}

void help(Call& call, ClusterView&) {
    constexpr std::string_view kLines[] = {
        "JOIN [<vnodes> [<rack> [<datacenter>]]]",
        "    Estimate what would move to a new node. Omitted arguments default to this node's.",
        "LEAVE <node-id>",
        "    Estimate what would move if the node were drained.",
        "REPLACE <node-id>",
        "    Estimate what a replacement for the node would receive.",
    };
    reply_help(call, "TORC.PLAN", kLines);
}

constexpr CommandSpec kSubcommands[] = {
    {"join", -2, kStale, kCatSlow, {}, clustered<join>},
    {"leave", 3, kStale, kCatSlow, {}, clustered<leave>},
    {"replace", 3, kStale, kCatSlow, {}, clustered<replace>},
    {"help", 2, kLoading | kStale, kCatSlow, {}, clustered<help>},
};

constexpr CommandSpec kCommands[] = {
    {"torc.plan", -2, kStale, kCatSlow, {}, nullptr, kSubcommands},
};

}  // namespace torc_plan_cc
}  // namespace

std::span<const CommandSpec> torc_plan_commands() {
    return torc_plan_cc::kCommands;
}

}  // namespace torc
