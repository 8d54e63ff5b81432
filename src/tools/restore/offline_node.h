// The node that commands on one key see when they run outside a server. It has the default configuration, and
// any other use is a bug that ends the program.
//
// One thread.
#pragma once

#include <cstdlib>

#include "base/config/config.h"
#include "commands/node_view.h"

namespace torc {

class OfflineNode final : public NodeView {
  public:
    Config& config() override { return config_; }
    ClusterView* cluster() override { return nullptr; }

    const Clock& clock() const override { std::abort(); }
    Clients& clients() override { std::abort(); }
    Channels& channels() override { std::abort(); }
    Tracking& tracking() override { std::abort(); }
    UserTable& users() override { std::abort(); }
    Scripts& scripts() override { std::abort(); }
    Functions& functions() override { std::abort(); }
    Transactions& transactions() override { std::abort(); }
    SlowLogView& slow_log() override { std::abort(); }
    LatencyView& latency() override { std::abort(); }
    CommandStatsView& command_stats() override { std::abort(); }
    ErrorStatsView& error_stats() override { std::abort(); }
    LoadHistoryView& load_history() override { std::abort(); }
    Persistence& persistence() override { std::abort(); }
    Following& following() override { std::abort(); }
    NodeFacts facts() const override { std::abort(); }
    std::vector<DatabaseFacts> databases() const override { std::abort(); }
    void reset_stats() override { std::abort(); }
    void start_monitor(ClientState& /*client*/) override { std::abort(); }
    void set_active_expire(bool /*on*/) override { std::abort(); }
    void purge_memory() override { std::abort(); }

  private:
    Config config_;
};

}  // namespace torc
