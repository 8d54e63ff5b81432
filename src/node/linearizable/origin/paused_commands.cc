#include "node/linearizable/origin/paused_commands.h"

#include <utility>

#include "node/linearizable/origin/command_stream.h"
#include "node/local/clients/routing_pause.h"

namespace torc {

Routed PausedCommands::wait_for_leader(const RouteInput& in, GroupId group) {
    const bool has_waited = linearizable_state(in.client).paused_ms >= kLeaderPatienceMs ||
                            (!leaders_.path(group) && leaderless_ms_[group] >= kLeaderPatienceMs);
    if (!has_waited && leaders_.has_majority(group)) return pause(in, group);
    ClusterCounters::add(peers_.cluster.counters.no_replicas);
    return in.refuse(kNoMajority);
}

Routed PausedCommands::wait_for_ring(const RouteInput& in) {
    if (linearizable_state(in.client).paused_ms >= kSwitchPatienceMs) return in.refuse(kSwitchTakesLong);
    return pause(in, std::nullopt);
}

Routed PausedCommands::pause(const RouteInput& in, std::optional<GroupId> group) {
    paused_.push_back({in.client.replies, group, peers_.plans.ring().epoch()});
    if (group) leaders_.watch(*group);
    pause_routing(in.client);
    return Routed::wait;
}

bool PausedCommands::is_available(GroupId group) {
    const std::optional<LeaderPath> path = leaders_.path(group);
    return path && (path->link != kLoopbackLink || !leaders_.is_congested(group));
}

bool PausedCommands::is_over(const Paused& paused, const ClientCore& client) {
    if (paused.epoch != peers_.plans.ring().epoch()) return true;
    const int64_t paused_ms = client.cluster.linearizable->paused_ms;
    if (!paused.group) return paused_ms >= kSwitchPatienceMs;
    if (paused_ms >= kLeaderPatienceMs || !leaders_.has_majority(*paused.group)) return true;
    const auto leaderless = leaderless_ms_.find(*paused.group);
    return (leaderless != leaderless_ms_.end() && leaderless->second >= kLeaderPatienceMs) ||
           is_available(*paused.group);
}

void PausedCommands::poll() {
    // A new ring, or a majority that comes back, begins with an election.
    const uint64_t epoch = peers_.plans.ring().epoch();
    if (std::exchange(epoch_, epoch) != epoch) leaderless_ms_.clear();
    std::erase_if(leaderless_ms_, [this](const auto& entry) {
        return leaders_.path(entry.first) || !leaders_.has_majority(entry.first);
    });
    std::erase_if(paused_, [this](const Paused& paused) {
        ClientCore* const client = paused.client->client();
        if (client != nullptr && !is_over(paused, *client)) return false;
        if (paused.group) leaders_.unwatch(*paused.group);
        if (client != nullptr) resume_routing(*client);
        return true;
    });
}

void PausedCommands::on_timer(int64_t elapsed_ms) {
    for (auto& [group, ms] : leaderless_ms_) ms += elapsed_ms;
    for (const Paused& paused : paused_)
        if (ClientCore* const client = paused.client->client())
            client->cluster.linearizable->paused_ms += elapsed_ms;
    poll();
}

}  // namespace torc
