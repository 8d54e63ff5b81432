#include "commands/cluster/group_info.h"

#include <fmt/format.h>

#include <string>

namespace torc {
namespace {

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
