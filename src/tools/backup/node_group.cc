#include "tools/backup/node_group.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>
#include <vector>

#include "cluster/wire/node_id.h"

namespace torc {
namespace {

/// The longest wait for the slowest clock to reach the fastest.
constexpr int64_t kMaxClockWaitMs = 2000;
constexpr int kMaxSealRounds = 4;

std::pair<int64_t, int64_t> earliest_and_latest_end(const NodeGroup::Histories& histories) {
    std::pair<int64_t, int64_t> ends = {INT64_MAX, 0};
    for (const auto& [node, history] : histories) {
        const int64_t until_ms = history.chains.back().until_ms;
        ends = {std::min(ends.first, until_ms), std::max(ends.second, until_ms)};
    }
    return ends;
}

}  // namespace

/// A link's destructor may call keep_alive(), which walks the links.
NodeGroup::~NodeGroup() {
    while (!links_.empty()) (void)links_.extract(links_.begin());
}

Result<NodeLink*> NodeGroup::add_link(const ServerAddress& address, uint64_t expected_id) {
    auto link = NodeLink::open(context_, address, [this] { keep_alive(); });
    if (!link) return fail(link.error());
    const NodeDescription& node = (*link)->description();
    const uint64_t source_id = node.cluster_id != 0 ? node.cluster_id : node.id;
    if ((expected_id != 0 && node.id != expected_id) ||
        (identity_.source_id != 0 && source_id != identity_.source_id))
        return fail(ErrorKind::refused, address.host_and_port + ": another server answers there now");
    identity_.is_cluster = node.cluster_id != 0;
    identity_.source_id = source_id;
    const uint64_t id = node.id;
    return links_.emplace(id, std::move(*link)).first->second.get();
}

NodeLink& NodeGroup::best_informed_link() const {
    for (const auto& [node, link] : links_)
        if (std::ranges::count(link->description().members, node, &NodeDescription::Member::id) != 0)
            return *link;
    return *links_.begin()->second;
}

Result<NodeLink*> NodeGroup::any_link() {
    std::vector<uint64_t> broken;
    for (const auto& [node, link] : links_)
        if (link->has_failed() || !link->describe()) broken.push_back(node);
    for (const uint64_t node : broken) (void)links_.extract(node);
    if (!links_.empty()) return &best_informed_link();

    std::vector<ServerAddress> candidates = context_.seeds;
    for (const auto& [node, address] : addresses_)
        candidates.push_back({address, context_.seeds.front().tls});
    std::vector<Error> errors;
    for (const ServerAddress& address : candidates) {
        auto link = add_link(address, 0);
        if (link || context_.is_stopped()) return link;
        errors.push_back(link.error());
    }
    return fail(errors.front());
}

Result<void> NodeGroup::connect(std::vector<NodeDescription::Member> earlier_members) {
    missing_.clear();
    const auto first = any_link();
    if (!first) return fail(first.error());
    const NodeDescription description = (*first)->description();
    addresses_.clear();
    add_members(description);
    earlier_members.insert(earlier_members.begin(), description.outside.begin(), description.outside.end());
    if (identity_.is_cluster) keep_former_members(earlier_members);
    if (links_.empty()) return fail(ErrorKind::refused, "no member of the cluster can be reached");
    return {};
}

void NodeGroup::keep_former_members(const std::vector<NodeDescription::Member>& nodes) {
    std::vector<uint64_t> unwanted;
    for (const auto& [node, link] : links_)
        if (!addresses_.contains(node) && std::ranges::count(nodes, node, &NodeDescription::Member::id) == 0)
            unwanted.push_back(node);
    for (const uint64_t node : unwanted) (void)links_.extract(node);
    const ServerAddress& seed = context_.seeds.front();
    for (const NodeDescription::Member& node : nodes) {
        if (addresses_.contains(node.id) || links_.contains(node.id) || context_.is_stopped()) continue;
        // A drained node may be gone. That matters only if it leaves a gap, which the catalog then shows.
        const auto link = add_link({node.address, seed.tls}, node.id);
        if (link && (*link)->description().retention_seconds == 0) (void)links_.extract(node.id);
    }
}

bool NodeGroup::add_members(const NodeDescription& description) {
    bool has_added = false;
    for (const NodeDescription::Member& member : description.members) {
        addresses_[member.id] = member.address;
        if (links_.contains(member.id) || missing_.contains(member.id) || context_.is_stopped()) continue;
        const ServerAddress& seed = context_.seeds.front();
        const auto link = add_link({member.address, seed.tls}, member.id);
        if (!link) leave_out(member.id, link.error());
        has_added |= link.has_value();
    }
    return has_added;
}

void NodeGroup::leave_out(uint64_t node, const Error& why) {
    if (identity_.is_cluster && !context_.is_stopped())
        context_.on_warning(fmt::format("node {} is left out: {}", node_name(node), why.message));
    last_error_ = why;
    missing_.insert(node);
    (void)links_.extract(node);
}

void NodeGroup::keep_alive() {
    for (const auto& [node, link] : links_) link->keep_alive();
}

Result<NodeGroup::Histories> NodeGroup::seal(const NeedsBase& needs_base) {
    Histories histories;
    for (int round = 1;; ++round) {
        seal_new_links(histories, needs_base);
        if (histories.size() > 1) end_together(histories);
        if (histories.empty()) return fail(last_error_);
        // The ring at the end of the histories may have a member that connect() hasn't seen.
        NodeLink& any = best_informed_link();
        if (!identity_.is_cluster || round == kMaxSealRounds || !any.describe() ||
            !add_members(any.description()))
            return histories;
    }
}

void NodeGroup::seal_new_links(Histories& histories, const NeedsBase& needs_base) {
    std::vector<std::pair<uint64_t, Error>> failures;
    for (const auto& [node, link] : links_) {
        if (histories.contains(node)) continue;
        auto history = link->seal(false);
        if (history && needs_base(*history)) history = link->seal(true);
        if (history)
            histories[node] = std::move(*history);
        else
            failures.emplace_back(node, history.error());
    }
    for (const auto& [node, error] : failures) leave_out(node, error);
}

/// Seals again until every log has passed the end of the last one, and lets all end at the earliest time.
void NodeGroup::end_together(Histories& histories) {
    const int64_t wanted_ms = earliest_and_latest_end(histories).second;
    for (int round = 0; round < kMaxSealRounds; ++round) {
        for (auto it = histories.begin(); it != histories.end();) {
            auto later = links_.at(it->first)->seal(false);
            if (later) {
                (it++)->second = std::move(*later);
                continue;
            }
            leave_out(it->first, later.error());
            it = histories.erase(it);
        }
        const int64_t common_ms = earliest_and_latest_end(histories).first;
        if (common_ms >= wanted_ms) {
            for (auto& [node, history] : histories) {
                Chain& live = history.chains.back();
                live.until_ms =
                    live.bases.empty() ? common_ms : std::max(common_ms, live.bases.back().time_ms);
            }
            return;
        }
        if (wanted_ms - common_ms > kMaxClockWaitMs) break;
        std::this_thread::sleep_for(std::chrono::milliseconds(wanted_ms - common_ms));
    }
    context_.on_warning("the nodes' clocks differ by seconds, so their logs don't end at one time");
}

}  // namespace torc
