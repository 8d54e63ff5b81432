// CLUSTER, READONLY, READWRITE and ASKING: what stock cluster clients and redis-cli ask of a node. How the
// ring is shown to those who know only masters and replicas: cluster_map.h.
#include <limits>

#include "base/types.h"
#include "cluster/wire/slots.h"
#include "commands/cluster/cluster_admin.h"
#include "commands/cluster/cluster_replies.h"
#include "commands/cluster/cluster_scan.h"
#include "commands/cluster/clustered.h"
#include "commands/cluster/slot_stats.h"
#include "commands/errors.h"
#include "commands/families.h"
#include "commands/help_reply.h"
#include "resp/number.h"

namespace torc {
namespace {
namespace cluster_cc {

void myid(Call& call, ClusterView& view) {
    call.reply.bulk(node_name(view.self()));
}

void keyslot(Call& call, ClusterView&) {
    call.reply.integer(key_slot(call.args[2]));
}

bool is_slot(int64_t number) {
    return number >= 0 && number < static_cast<int64_t>(kSlots);
}

void countkeysinslot(Call& call, ClusterView&) {
    const auto slot = parse_integer(call.args[2]);
    if (!slot) return call.reply.error(errors::kNotInteger);
    if (!is_slot(*slot)) return call.reply.error("ERR Invalid slot");
    int64_t keys = 0;
    call.keys.scan_slot(static_cast<SlotId>(*slot), std::numeric_limits<size_t>::max(),
                        [&keys](std::string_view, ValueType) { ++keys; });
    if (!call.keys.unfinished()) call.reply.integer(keys);
}

void getkeysinslot(Call& call, ClusterView&) {
    const auto slot = parse_integer(call.args[2]);
    const auto most = parse_integer(call.args[3]);
    if (!slot || !most) return call.reply.error(errors::kNotInteger);
    if (!is_slot(*slot) || *most < 0) return call.reply.error("ERR Invalid slot or number of keys");
    const size_t mark = call.reply.begin_deferred();
    size_t keys = 0;
    call.keys.scan_slot(static_cast<SlotId>(*slot), static_cast<size_t>(*most),
                        [&](std::string_view key, ValueType) {
                            call.reply.bulk(key);
                            ++keys;
                        });
    call.reply.end_deferred_array(mark, keys);
}

void help(Call& call, ClusterView&) {
    constexpr std::string_view kLines[] = {
        "COUNT-FAILURE-REPORTS <node-id>",
        "    Return 1 if this node suspects <node-id> or has declared it down, otherwise 0.",
        "COUNTKEYSINSLOT <slot>",
        "    Count this node's keys in <slot>.",
        "FORGET <node-id>",
        "    Remove a drained or empty node from the cluster.",
        "GETKEYSINSLOT <slot> <count>",
        "    List at most <count> of this node's keys in <slot>.",
        "INFO",
        "    Show the cluster's state and this node's statistics.",
        "KEYSLOT <key>",
        "    Show the slot of <key>.",
        "LINKS",
        "    List the connections between this node and the others.",
        "MEET <host> <port> [<bus-port>]",
        "    Join this node and another into one cluster.",
        "MYID",
        "    Show this node's id.",
        "NODES",
        "    Show a line for each node:",
        "    <id> <ip:port@bus-port[,hostname]> <flags> - <ping> <pong> <epoch> <link> <slot> ...",
        "REPLICAS <node-id>",
        "    Show the nodes that replicate the slots that <node-id> coordinates.",
        "RESET [HARD|SOFT]",
        "    Discard the ring of a node that is its only member.",
        "SHARDS",
        "    Show the slots of each set of replicas, and its nodes.",
        "SLOT-STATS (SLOTSRANGE <first> <last> | ORDERBY <metric> [LIMIT <count>] [ASC|DESC])",
        "    Show the keys and the load of the slots that this node coordinates.",
        "SLOTS",
        "    Show each slot range with its replicas, the coordinator first.",
        "Slots are placed by the ring: see TORC.RING, TORC.MEMBERS, TORC.DRAIN and TORC.REPAIR.",
    };
    reply_help(call, "CLUSTER", kLines);
}

void readonly(Call& call, ClusterView&) {
    call.client.readonly = true;
    call.reply.ok();
}

void readwrite(Call& call, ClusterView&) {
    call.client.readonly = false;
    call.reply.ok();
}

/// Comes before a command that a slot's importer shall take. Every node takes every command.
void asking(Call& call, ClusterView&) {
    call.reply.ok();
}

constexpr uint64_t kSteering = kAdmin | kStale | kNoAsyncLoading;
constexpr uint64_t kFastConnection = kCatFast | kCatConnection;

constexpr CommandSpec kSubcommands[] = {
    {"addslots", -3, kSteering, kAdminSlow, {}, cluster_mode<cluster_listed_slots>},
    {"addslotsrange", -4, kSteering, kAdminSlow, {}, cluster_mode<cluster_slot_ranges>},
    {"bumpepoch", 2, kSteering, kAdminSlow, {}, cluster_mode<cluster_bumpepoch>},
    {"count-failure-reports", 3, kAdmin | kStale, kAdminSlow, {}, cluster_mode<cluster_count_failure_reports>},
    {"countkeysinslot", 3, kStale | kLocksScan, kCatSlow, {}, cluster_mode<countkeysinslot>},
    {"delslots", -3, kSteering, kAdminSlow, {}, cluster_mode<cluster_listed_slots>},
    {"delslotsrange", -4, kSteering, kAdminSlow, {}, cluster_mode<cluster_slot_ranges>},
    {"failover", -2, kSteering, kAdminSlow, {}, cluster_mode<cluster_failover>},
    {"flushslots", 2, kSteering, kAdminSlow, {}, cluster_mode<cluster_flushslots>},
    {"forget", 3, kSteering, kAdminSlow, {}, cluster_mode<cluster_forget>},
    {"getkeysinslot", 4, kStale | kLocksScan, kCatSlow, {}, cluster_mode<getkeysinslot>},
    {"help", 2, kLoading | kStale, kCatSlow, {}, cluster_mode<help>},
    {"info", 2, kStale, kCatSlow, {}, cluster_mode<cluster_info>},
    {"keyslot", 3, kStale, kCatSlow, {}, cluster_mode<keyslot>},
    {"links", 2, kStale, kCatSlow, {}, cluster_mode<cluster_links>},
    {"meet", -4, kSteering, kAdminSlow, {}, cluster_mode<cluster_meet>},
    {"myid", 2, kStale, kCatSlow, {}, cluster_mode<myid>},
    {"myshardid", 2, kStale, kCatSlow, {}, cluster_mode<myid>},
    {"nodes", 2, kStale, kCatSlow, {}, cluster_mode<cluster_nodes>},
    {"replicas", 3, kAdmin | kStale, kAdminSlow, {}, cluster_mode<cluster_replicas>},
    {"replicate", 3, kSteering, kAdminSlow, {}, cluster_mode<cluster_replicate>},
    {"reset", -2, kAdmin | kNoScript | kStale, kAdminSlow, {}, cluster_mode<cluster_reset>},
    {"saveconfig", 2, kSteering, kAdminSlow, {}, cluster_mode<cluster_saveconfig>},
    {"set-config-epoch", 3, kSteering, kAdminSlow, {}, cluster_mode<cluster_set_config_epoch>},
    {"setslot", -4, kSteering, kAdminSlow, {}, cluster_mode<cluster_setslot>},
    {"shards", 2, kLoading | kStale, kCatSlow, {}, cluster_mode<cluster_shards>},
    {"slaves", 3, kAdmin | kStale, kAdminSlow, {}, cluster_mode<cluster_replicas>},
    {"slot-stats", -4, kLoading | kStale, kCatSlow, {}, cluster_mode<cluster_slot_stats>},
    {"slots", 2, kLoading | kStale, kCatSlow, {}, cluster_mode<cluster_slots>},
};

constexpr KeySpec kRoutedByCursor[] = {{.flags = kKeyNotKey}};

constexpr CommandSpec kCommands[] = {
    {"asking", 1, kFast, kFastConnection, {}, cluster_mode<asking>},
    {"cluster", -2, kRunsOnNamedNode, kCatSlow, {}, nullptr, kSubcommands},
    on_cluster({"clusterscan", -2, kReadonly | kLocksScan, kCatKeyspace | kCatRead | kCatSlow, kRoutedByCursor,
                cluster_mode<cluster_scan>},
               Spread::by_cursor),
    {"readonly", 1, kLoading | kStale | kFast | kChangesConnection, kFastConnection, {}, cluster_mode<readonly>},
    {"readwrite", 1, kLoading | kStale | kFast | kChangesConnection, kFastConnection, {}, cluster_mode<readwrite>},
};

}  // namespace cluster_cc
}  // namespace

std::span<const CommandSpec> cluster_commands() {
    return cluster_cc::kCommands;
}

}  // namespace torc
