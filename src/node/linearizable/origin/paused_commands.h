// Holds back the commands that can't be sent yet, because their group has no leader or their keys are being
// switched. Such a command hasn't been sent anywhere, so its error can say that it was not applied.
//
// Thread rule: the worker's thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "node/linearizable/leader/leader_directory.h"
#include "node/routing/route_input.h"

namespace torc {

class PausedCommands {
  public:
    PausedCommands(PeerLayer& peers, LeaderDirectory& leaders) : peers_(peers), leaders_(leaders) {}

    // ---- Each returns Routed::wait, or refuses the command if it has waited long enough.
    /// Until the group has a leader that can be reached, and that isn't congested.
    Routed wait_for_leader(const RouteInput& in, GroupId group);
    /// Until the ring's next step.
    Routed wait_for_ring(const RouteInput& in);

    bool empty() const { return paused_.empty(); }
    /// Wakes the clients whose wait is over.
    void poll();
    void on_timer(int64_t elapsed_ms);

  private:
    struct Paused {
        std::shared_ptr<ReplyQueue> client;
        std::optional<GroupId> group;  // nothing: it waits for the ring
        uint64_t epoch = 0;            // of the ring at the time
    };

    Routed pause(const RouteInput& in, std::optional<GroupId> group);
    bool is_available(GroupId group);
    bool is_over(const Paused& paused, const ClientCore& client);

    PeerLayer& peers_;
    LeaderDirectory& leaders_;
    std::vector<Paused> paused_;
    /// For how long commands have found these groups without a leader. The commands of a pipeline, which are
    /// routed one after another, thus don't each wait for the whole time.
    std::map<GroupId, int64_t> leaderless_ms_;
    uint64_t epoch_ = 0;  // of the ring that these times belong to
};

}  // namespace torc
