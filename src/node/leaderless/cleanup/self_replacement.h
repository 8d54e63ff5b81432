// Restarts a node empty and under a new id (former_self.h) when the cluster can't use its directory:
//
//   - it is below the minimum GC epoch under `early-reaping auto`, and no other replica of its shards is;
//   - it was replaced, and runs at the address of a member that is down;
//   - it has just founded a cluster at a member's address, and its first keys can't merge.
//
// The new node then takes the place at its address (control/ring/succession.h). If the other members can't
// refill an outdated node, it keeps its data and serves, since that data may be all that is left.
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
    explicit SelfReplacement(NodeCore& node);

    /// `is_outdated`: the node is a member below the minimum GC epoch.
    void step(bool is_outdated);

  private:
    enum class Remedy : uint8_t { wait, refill, keep_data, stop };

    void track_own_keys();
    Remedy choose_remedy() const;
    void keep_data();
    void restart(std::string_view reason);
    void stop(int exit_code);

    NodeCore& node_;
    const std::string directory_;
    bool has_own_keys_;  // it has brought keys to a join that isn't finished
    Remedy remedy_ = Remedy::wait;
    std::optional<int64_t> chosen_at_ms_;  // monotonic
};

}  // namespace torc
