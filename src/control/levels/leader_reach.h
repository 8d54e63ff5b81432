// Tracks which groups' leaders this node can reach, for the readiness probe and CLUSTER INFO.
//
// Every ring step and every failover leaves groups without a leader for a moment, during which commands wait
// and don't fail. So a group counts as unreachable only after a while, or if it has had no leader in this
// run.
//
// Thread rule: the control thread. Times are monotonic.
#pragma once

#include <array>
#include <cstdint>

#include "control/levels/level_host.h"
#include "keyspace/cluster_state/cluster_core.h"

namespace torc {

class LeaderReach {
  public:
    static constexpr int64_t kElectionMs = 3'000;
    static constexpr int64_t kSurveyMs = 200;

    /// Returns the number of shards whose group has no reachable leader.
    unsigned count_unreachable(const LevelHost& host, NodeId self, const Topology& topology, int64_t now_ms);

  private:
    void survey(const LevelHost& host, NodeId self, const Topology& topology, int64_t now_ms);

    std::array<int64_t, kShards> good_until_ms_{};
    int64_t next_survey_ms_ = 0;
};

/// True while this node leads a group that has another owner which is up, in sync and not stopping.
bool has_groups_to_hand_over(const LevelHost& host, NodeId self, const Topology& topology);

}  // namespace torc
