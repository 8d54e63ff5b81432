#include "node/linearizable/groups/group_figures.h"

#include <algorithm>
#include <string>

#include "cluster/ring/cell_levels.h"
#include "consensus/group_table.h"
#include "keyspace/cluster_state/cluster_core.h"

namespace torc {
namespace {

std::string_view group_role_name(GroupStatus::Role role) {
    switch (role) {
        case GroupStatus::Role::leader:
            return "leader";
        case GroupStatus::Role::candidate:
            return "candidate";
        case GroupStatus::Role::follower:
            return "follower";
        case GroupStatus::Role::learner:
            return "learner";
        case GroupStatus::Role::none:
            break;
    }
    return "observer";
}

GroupFacts group_facts(GroupId id, const GroupStatus& status) {
    GroupFacts facts;
    facts.name = id == kGroupOfAllShards ? "all" : std::to_string(id);
    facts.role = group_role_name(status.role);
    facts.leader = status.term.node;
    facts.epoch = status.term.epoch;
    facts.round = status.term.round;
    facts.last = status.last.number;
    facts.committed = status.committed;
    facts.is_leader = status.role == GroupStatus::Role::leader;
    if (status.role == GroupStatus::Role::none) return facts;
    facts.is_transferring = status.is_transferring;
    facts.is_amnesiac = status.is_amnesiac;
    facts.lag = status.committed - std::min(status.committed, status.last.number);
    for (const GroupStatus::Follower& follower : status.followers) {
        facts.follower_lags.emplace_back(follower.node, follower.lag);
        facts.lag = std::max(facts.lag, follower.lag);
    }
    return facts;
}

void add_group(ConsensusFigures& figures, GroupTable& table, GroupId id) {
    SharedGroup* const group = table.find(id);
    const GroupStatus status = group == nullptr ? GroupStatus{} : group->lock()->status();
    const GroupFacts& facts = figures.groups.emplace_back(group_facts(id, status));
    figures.led += facts.is_leader ? 1 : 0;
    figures.without_leader += facts.leader == 0 ? 1 : 0;
    figures.transferring += facts.is_transferring ? 1 : 0;
    figures.amnesiac += facts.is_amnesiac ? 1 : 0;
    figures.max_lag = std::max(figures.max_lag, facts.lag);
    figures.elections_won += status.elections_won;
    figures.backlog_bytes += status.backlog_bytes;
}

}  // namespace

ConsensusFigures consensus_figures(const ClusterCore& cluster) {
    ConsensusFigures figures;
    const auto topology = cluster.topology();
    if (!has_linearizable_cells(*topology->ring)) return figures;
    GroupTable& table = *cluster.groups;
    if (topology->ring->state().has_one_group)
        add_group(figures, table, kGroupOfAllShards);
    else
        for (GroupId id = 0; id < kShards; ++id) add_group(figures, table, id);
    const GroupCounters& counters = table.counters;
    figures.entries_made = counters.entries_made.load(std::memory_order_relaxed);
    figures.entries_applied = counters.entries_applied.load(std::memory_order_relaxed);
    figures.transfers = counters.transfers.load(std::memory_order_relaxed);
    figures.transferred_keys = counters.transferred_keys.load(std::memory_order_relaxed);
    figures.transferred_bytes = counters.transferred_bytes.load(std::memory_order_relaxed);
    figures.commands_resent = counters.commands_resent.load(std::memory_order_relaxed);
    figures.receipts_used = counters.receipts_used.load(std::memory_order_relaxed);
    return figures;
}

}  // namespace torc
