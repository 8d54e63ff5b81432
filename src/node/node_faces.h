// The node as commands see it (commands/node_view.h), put together from the parts that do the work.
#pragma once

#include <atomic>
#include <mutex>

#include "commands/node_view.h"
#include "node/cluster_face.h"
#include "node/local/core/client_control.h"
#include "node/local/dispatch/transaction.h"
#include "node/local/saving/backup_runner.h"
#include "node/local/saving/backup_service.h"
#include "node/local/scripting/function_runner.h"
#include "node/local/scripting/script_runner.h"
#include "stats/usage_stats.h"

namespace torc {

class StoreMaintenance;
struct NodeCore;

class NodeFaces final : public NodeView {
  public:
    NodeFaces(NodeCore& node, const StoreMaintenance& maintenance);

    const Clock& clock() const override;
    Config& config() override;
    ClientControl& clients() override { return clients_; }
    Channels& channels() override;
    Tracking& tracking() override;
    UserTable& users() override;
    ScriptRunner& scripts() override { return scripts_; }
    FunctionRunner& functions() override { return functions_; }
    Transactions& transactions() override { return transactions_; }
    SlowLogView& slow_log() override;
    LatencyView& latency() override;
    CommandStatsView& command_stats() override;
    ErrorStatsView& error_stats() override;
    LoadHistoryView& load_history() override;
    Persistence& persistence() override { return backups_; }
    Following& following() override;
    ClusterView* cluster() override;
    Followers* followers() override;
    BackupService* backup_access() override { return &backup_service_; }
    SearchAccess* search() override;
    UsageStats* usage() override { return &usage_; }

    NodeFacts facts() const override;
    std::vector<DatabaseFacts> databases() const override;
    void reset_stats() override;
    void start_monitor(ClientState& client) override;
    void set_active_expire(bool on) override;
    void purge_memory() override;

    BackupRunner& backups() { return backups_; }

  private:
    ScriptFacts script_facts() const;
    /// Counters of all workers together, since the start.
    TrafficFacts sums() const;
    // The caller of these two holds mutex_.
    TrafficFacts traffic_facts(const TrafficFacts& now, int64_t now_ms) const;
    void update_rates(const TrafficFacts& now, int64_t now_ms) const;

    NodeCore& node_;
    const StoreMaintenance& maintenance_;
    ClientControl clients_;
    BackupRunner backups_;
    UsageStats usage_;
    BackupService backup_service_{node_};
    TransactionRunner transactions_{node_};
    ScriptRunner scripts_{node_};
    FunctionRunner functions_{node_};
    ClusterFace cluster_{node_};
    mutable std::mutex mutex_;
    TrafficFacts baseline_;  // of CONFIG RESETSTAT: counters are never set back, readings subtract
    mutable uint64_t peak_bytes_ = 0;
    mutable int64_t rate_at_ms_ = 0;
    mutable TrafficFacts rates_;  // with the counters at rate_at_ms_
};

}  // namespace torc
