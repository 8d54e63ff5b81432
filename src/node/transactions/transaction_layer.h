// The classes of this folder, put together for one worker. Each member may use only the members before it.
//
// Thread rule: the worker's thread.
#pragma once

#include "node/transactions/cross_shard_router.h"
#include "node/transactions/lock_sweeper.h"
#include "node/transactions/misplaced_key_mover.h"
#include "node/transactions/step_server.h"

namespace torc {

class TransactionLayer {
  public:
    TransactionLayer(WorkerCore& worker, PeerLayer& peers, const CommandRules& rules, Forwarder& forwarder,
                     LeaderlessRouters& leaderless);

    StepHost& step_host() { return server_; }
    CrossShardRouter& router() { return router_; }
    void on_timer();
    /// Must come before the operations and executors end.
    void stop();

  private:
    bool delays_handover();

    StepSender sender_;
    RemoteWaits waits_;
    StepServer server_;
    LockSweeper sweeper_;
    ExecutorParts executor_;
    MisplacedKeyMover mover_;
    RuleProposer proposer_;
    CrossShardRouter router_;
};

}  // namespace torc
