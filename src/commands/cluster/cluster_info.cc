#include "commands/cluster/cluster_info.h"

#include <algorithm>
#include <fmt/format.h>
#include <set>
#include <string>

namespace torc {
namespace {

unsigned slots_in(const SlotRange& range) {
    return range.last - range.first + 1u;
}

void write_levels(std::string_view kind, const std::array<LevelUse, kConsistencies>& levels, InfoText& out) {
    for (size_t i = 0; i < levels.size(); ++i) {
        const LevelUse& use = levels[i];
        if (use.calls == 0) continue;
        out.field(fmt::format("{}_{}", kind, kConsistencyNames[i]),
                  "calls={},p50_usec={},p99_usec={},max_usec={}", use.calls, use.p50_us, use.p99_us,
                  use.max_us);
    }
}

void write_move(const ClusterMove& move, int64_t now_ms, InfoText& out) {
    out.field("move", move_kind_name(move.kind));
    if (move.subject != 0) out.field("move_node", node_name(move.subject));
    if (move.replaced != 0) out.field("move_replaced", node_name(move.replaced));
    out.field("move_shards_done", move.shards_done);
    out.field("move_shards_total", move.shards_total);
    out.field("move_keys", move.keys);
    out.field("move_bytes", move.bytes);
    out.field("move_seconds", std::max<int64_t>(now_ms - move.started_ms, 0) / 1000);
}

void write_group_lines(const ConsensusFigures& figures, InfoText& out) {
    for (const GroupFacts& group : figures.groups) {
        std::string line = fmt::format(
            "role={},leader={},term={}.{},last={},committed={},lag={},transferring={:d},amnesiac={:d}",
            group.role, group.leader == 0 ? "none" : node_name(group.leader), group.epoch, group.round,
            group.last, group.committed, group.lag, group.is_transferring, group.is_amnesiac);
        for (const auto& [node, lag] : group.follower_lags)
            line += fmt::format(",lag_{}={}", node_name(node), lag);
        out.field("group_" + group.name, line);
    }
}

}  // namespace

std::vector<const ClusterNode*> replicas_in(const ClusterPicture& picture) {
    std::set<NodeId> sharing;
    for (const ClusterRange& range : picture.ranges)
        if (std::ranges::find(range.owners, picture.self) != range.owners.end())
            sharing.insert(range.owners.begin(), range.owners.end());
    std::vector<const ClusterNode*> replicas;
    for (const ClusterNode& node : picture.nodes)
        if (node.id != picture.self && !is_gone(node) && sharing.contains(node.id)) replicas.push_back(&node);
    return replicas;
}

void write_replicas(const ClusterView* view, PortView port_view, int64_t now_ms, InfoText& out) {
    if (view == nullptr) return out.field("connected_slaves", 0);
    const ClusterPicture picture = view->picture();
    const auto replicas = replicas_in(picture);
    out.field("connected_slaves", replicas.size());
    for (size_t i = 0; i < replicas.size(); ++i) {
        const ClusterNode& node = *replicas[i];
        const int64_t lag_s =
            node.last_heard_ms == 0 ? 0 : std::max<int64_t>(now_ms - node.last_heard_ms, 0) / 1000;
        out.field(fmt::format("slave{}", i), "ip={},port={},state=online,offset={},lag={}", node.client.host,
                  port_in_view(node, port_view), kClusterReplicationOffset, lag_s);
    }
}

void write_cluster_state(const ClusterMap& map, bool has_quorum, const ClusterFigures& figures, InfoText& out) {
    const ClusterPicture& picture = map.picture();
    unsigned assigned = 0, suspect = 0, failed = 0;
    std::set<NodeId> masters;
    for (const ShownRange& range : map.ranges()) {
        assigned += slots_in(range.slots);
        masters.insert(range.master->id);
        // A client that reads a provisional ring's slot map finds these nodes as primaries too.
        if (picture.coordinators == Coordinators::provisional)
            for (const ClusterNode* replica : range.replicas)
                if (replica->liveness == Liveness::alive) masters.insert(replica->id);
        if (is_gone(*range.master))
            failed += slots_in(range.slots);
        else if (range.master->liveness == Liveness::suspect)
            suspect += slots_in(range.slots);
    }
    const ClusterNode* const self = picture.node(picture.self);
    const bool is_served = assigned == kSlots && failed == 0 && picture.shards_without_leader == 0;
    out.field("cluster_state", is_served && has_quorum ? "ok" : "fail");
    out.field("cluster_slots_assigned", assigned);
    out.field("cluster_slots_ok", assigned - suspect - failed);
    out.field("cluster_slots_pfail", suspect);
    out.field("cluster_slots_fail", failed);
    out.field("cluster_known_nodes", map.nodes().size());
    out.field("cluster_size", masters.size());
    out.field("cluster_current_epoch", picture.epoch);
    out.field("cluster_my_epoch", self == nullptr ? picture.epoch : self->ring_epoch);
    out.field("cluster_stats_messages_sent", figures.messages_sent);
    out.field("cluster_stats_messages_received", figures.messages_received);
    out.field("total_cluster_links_buffer_limit_exceeded", figures.links_over_limit);
}

static void write_transactions(const ClusterFigures& figures, InfoText& out) {
    out.field("transactions_running", figures.transactions.running);
    out.field("transactions_completed", figures.transactions.completed);
    out.field("transactions_failed", figures.transactions.failed);
    out.field("transaction_retries", figures.transactions.retries);
    out.field("transaction_lock_waits", figures.transactions.lock_waits);
    out.field("transaction_recoveries", figures.transactions.recoveries);
    out.field("transaction_lock_tables", figures.transactions.lock_tables);
    out.field("colocation_rules", figures.colocation.rules);
    out.field("colocation_moving", figures.colocation.is_changing ? 1 : 0);
    out.field("colocation_moved_keys", figures.colocation.moved_keys);
    out.field("colocation_generation", figures.colocation.generation);
}

void write_cluster_figures(const ClusterPicture& picture, const ClusterFigures& figures, int64_t now_ms,
                           InfoText& out) {
    const auto count = [&picture](auto what) { return std::ranges::count_if(picture.nodes, what); };
    out.field("cluster_id", "{:016x}", picture.cluster_id);
    out.field("node_id", node_name(picture.self));
    out.field("ring_epoch", picture.epoch);
    if (picture.last_swap_epoch != 0) out.field("last_swapdb_epoch", picture.last_swap_epoch);
    out.field("replication_factor", picture.replication_factor);
    out.field("members", count([](const ClusterNode& node) { return node.in_ring; }));
    for (const auto& [name, liveness] : {std::pair{"members_alive", Liveness::alive},
                                         {"members_suspect", Liveness::suspect},
                                         {"members_down", Liveness::down}})
        out.field(name,
                  count([&](const ClusterNode& node) { return node.in_ring && node.liveness == liveness; }));
    out.field("members_relayed", count(&ClusterNode::is_relayed));
    const ClusterNode* const self = picture.node(picture.self);
    out.field("unsettled_shards", self == nullptr ? 0 : self->unsettled_shards);
    if (picture.move) write_move(*picture.move, now_ms, out);

    out.field("clock_skew_ms", picture.clock_skew_ms);
    out.field("bus_bytes_sent", figures.bytes_sent);
    out.field("bus_bytes_received", figures.bytes_received);
    out.field("forwards", figures.forwards);
    out.field("forwards_received", figures.forwards_received);
    out.field("redirects", figures.redirects);
    out.field("hedges", figures.hedges);
    out.field("hedges_won", figures.hedges_won);
    out.field("leased_reads", figures.leased_reads);
    out.field("patches_sent", figures.patches_sent);
    out.field("patches_unlike", figures.patches_unlike);
    out.field("noreplicas_replies", figures.noreplicas);
    out.field("indoubt_replies", figures.indoubt);
    out.field("finished_writes", figures.writes_finished);
    write_transactions(figures, out);
    for (const auto& [reason, clients] : figures.paused_clients) out.field("paused_for_" + std::string(reason), clients);
    write_levels("reads", figures.reads, out);
    write_levels("writes", figures.writes, out);
    out.field("hints_pending", figures.hints_pending);
    out.field("hints_bytes", figures.hints_bytes);
    out.field("hints_oldest_seconds", figures.oldest_hint_ms / 1000);
    out.field("hints_delivered", figures.hints_delivered);
    out.field("hints_dropped", figures.hints_dropped);
    out.field("hints_kept", figures.hints_kept);
    out.field("divergent_ranges", figures.divergent_ranges);
    out.field("oldest_unrepaired_seconds", figures.oldest_unrepaired_ms / 1000);
    out.field("exchanges", figures.exchanges);
    out.field("repaired_keys", figures.repaired_keys);
    out.field("read_repairs", figures.read_repairs);
    out.field("keys_with_siblings", figures.keys_with_siblings);
    out.field("siblings_max", figures.siblings_max);
    out.field("siblings_dropped", figures.siblings_dropped);
    out.field("siblings_overwritten_unread", figures.siblings_overwritten_unread);
    out.field("tombstones", figures.tombstones);
    out.field("tombstone_bytes", figures.tombstone_bytes);
    out.field("tombstones_reaped", figures.tombstones_reaped);
    out.field("entries_retired", figures.entries_retired);
}

void write_linearizable_section(const ConsensusFigures& figures, InfoText& out) {
    if (figures.groups.empty()) return;
    out.section("Linearizable");
    out.field("linearizable_groups", figures.groups.size());
    out.field("linearizable_groups_led", figures.led);
    out.field("linearizable_groups_without_leader", figures.without_leader);
    out.field("linearizable_groups_transferring", figures.transferring);
    out.field("linearizable_groups_amnesiac", figures.amnesiac);
    out.field("linearizable_groups_max_lag", figures.max_lag);
    out.field("linearizable_groups_backlog_bytes", figures.backlog_bytes);
    out.field("linearizable_elections_won", figures.elections_won);
    out.field("linearizable_entries_made", figures.entries_made);
    out.field("linearizable_entries_applied", figures.entries_applied);
    out.field("linearizable_state_transfers", figures.transfers);
    out.field("linearizable_state_transfer_keys", figures.transferred_keys);
    out.field("linearizable_state_transfer_bytes", figures.transferred_bytes);
    out.field("linearizable_commands_resent", figures.commands_resent);
    out.field("linearizable_receipts_used", figures.receipts_used);
    if (figures.groups.size() == 1) write_group_lines(figures, out);
}

void write_groups_section(const ConsensusFigures& figures, InfoText& out) {
    if (figures.groups.empty()) return;
    out.section("Groups");
    write_group_lines(figures, out);
}

}  // namespace torc
