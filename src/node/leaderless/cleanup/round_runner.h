// One worker's part in the rounds of early reaping (keyspace/cluster_state/reaping_rounds.h): it waits until
// the work that it had under way has ended. The first worker also tells the other members how far this node
// is.
//
// Thread rule: its worker's thread.
#pragma once

#include <cstdint>
#include <memory>

#include "keyspace/cluster_state/reaping_rounds.h"

namespace torc {

struct PeerLayer;

class RoundRunner {
  public:
    explicit RoundRunner(PeerLayer& peers);

    void on_timer();

  private:
    void drain();
    void tell_progress();

    PeerLayer& peers_;
    ReapingRounds& rounds_;
    Round round_ = 0;
    unsigned waits_ = 0;  // begun in this round
    std::weak_ptr<void> work_;
    ProgressMessage told_;
    int64_t told_ms_ = 0;
};

}  // namespace torc
