#include "http/group_metrics.h"

#include <string>

namespace torc {
namespace {

struct GroupSumRow {
    std::string_view name, help;
    uint64_t ConsensusFigures::* value;
};
constexpr GroupSumRow kGroupSumRows[] = {
    {"torc_groups_led", "Consensus groups that this node leads.", &ConsensusFigures::led},
    {"torc_groups_without_leader", "Groups of which this node knows no leader.",
     &ConsensusFigures::without_leader},
    {"torc_groups_transferring", "Groups whose copy on this node needs a state transfer.",
     &ConsensusFigures::transferring},
    {"torc_groups_amnesiac", "Groups in which this node may have lost entries, and has no full vote.",
     &ConsensusFigures::amnesiac},
    {"torc_groups_max_lag_entries", "The largest lag among the groups.", &ConsensusFigures::max_lag},
    {"torc_groups_backlog_bytes", "Memory of the entries kept for followers that fall behind.",
     &ConsensusFigures::backlog_bytes},
    {"torc_elections_won_total", "Elections that this node has won.", &ConsensusFigures::elections_won},
    {"torc_entries_made_total", "Entries that this node made as a leader.", &ConsensusFigures::entries_made},
    {"torc_entries_applied_total", "Entries that this node applied as a follower.",
     &ConsensusFigures::entries_applied},
    {"torc_state_transfers_total", "State transfers to this node.", &ConsensusFigures::transfers},
    {"torc_state_transfer_keys_total", "Keys received by state transfers.",
     &ConsensusFigures::transferred_keys},
    {"torc_state_transfer_bytes_total", "Bytes received by state transfers.",
     &ConsensusFigures::transferred_bytes},
    {"torc_commands_resent_total", "Commands that were sent to a leader again.",
     &ConsensusFigures::commands_resent},
    {"torc_receipts_used_total", "Resent commands that had already run, and got their stored reply.",
     &ConsensusFigures::receipts_used},
};

struct GroupRow {
    std::string_view name, help;
    uint64_t GroupFacts::* value;
};
constexpr GroupRow kGroupRows[] = {
    {"torc_group_term_epoch", "The ring epoch of the leader's term.", &GroupFacts::epoch},
    {"torc_group_term_round", "The round of the leader's term within its epoch.", &GroupFacts::round},
    {"torc_group_committed_entries", "The highest entry that this node knows to be committed.",
     &GroupFacts::committed},
    {"torc_group_lag_entries", "On the leader the slowest follower's lag, elsewhere this node's.",
     &GroupFacts::lag},
};

void write_each_group(const ConsensusFigures& figures, MetricText& out) {
    out.begin("torc_group_leader", MetricText::Kind::gauge,
              "1 if the group has a leader, which the label names.");
    for (const GroupFacts& group : figures.groups) {
        const std::string leader = group.leader == 0 ? "" : node_name(group.leader);
        out.value(leader.empty() ? 0 : 1, {{"group", group.name}, {"leader", leader}});
    }
    for (const GroupRow& row : kGroupRows) {
        out.begin(row.name, MetricText::Kind::gauge, row.help);
        for (const GroupFacts& group : figures.groups)
            out.value(static_cast<double>(group.*row.value), {{"group", group.name}});
    }
}

}  // namespace

void write_group_metrics(const ConsensusFigures& figures, bool each_group, MetricText& out) {
    if (figures.groups.empty()) return;
    out.begin("torc_groups", MetricText::Kind::gauge, "Consensus groups of the ring.");
    out.value(static_cast<double>(figures.groups.size()));
    for (const GroupSumRow& row : kGroupSumRows) {
        out.begin(row.name,
                  row.name.ends_with("_total") ? MetricText::Kind::counter : MetricText::Kind::gauge,
                  row.help);
        out.value(static_cast<double>(figures.*row.value));
    }
    if (each_group || figures.groups.size() == 1) write_each_group(figures, out);
}

}  // namespace torc
