// Restarts a node empty and under a new id (former_self.h) when the cluster can't use its directory:
//
//   - it is below the minimum GC epoch under `early-reaping auto`, and no other member is;
//   - it was replaced, and runs at the address of a member that is down.
//
// The new node then takes the place at its address (control/ring/succession.h). A node that is below the
// minimum and can't be refilled from the others stops, and leaves its directory as it is.
//
// Thread rule: the thread for maintenance. It blocks on the disk.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace torc {

struct NodeCore;

class SelfReplacement {
  public:
    /// An outdated node waits this long to hear from all other members.
    static constexpr int64_t kWaitMs = 15'000;

    explicit SelfReplacement(NodeCore& node);

    /// `is_outdated`: the node is a member below the minimum GC epoch.
    void step(bool is_outdated);

  private:
    void track_own_keys();
    std::string_view obstacle() const;
    void restart(std::string_view reason);
    void stop(int exit_code);

    NodeCore& node_;
    const std::string directory_;
    bool has_own_keys_;                         // it has brought keys to a join that isn't finished
    std::optional<int64_t> outdated_since_ms_;  // monotonic
};

}  // namespace torc
