// The executors on which a leader runs the commands of other connections. A session borrows one, and keeps it
// only while its command has to wait or keys are watched. So one executor serves nearly all commands.
//
// Thread rule: the worker's thread.
#pragma once

#include <memory>
#include <utility>
#include <vector>

#include "node/linearizable/leader/linearizable_client.h"
#include "node/peers/bus_executor.h"

namespace torc {

class ExecutorPool {
  public:
    explicit ExecutorPool(MakeExecutor make_executor) : make_executor_(std::move(make_executor)) {}

    std::unique_ptr<BusExecutor> take(LeaderSession& session) {
        if (idle_.empty()) idle_.push_back(make_executor_());
        std::unique_ptr<BusExecutor> executor = std::move(idle_.back());
        idle_.pop_back();
        linearizable_state(executor->client()).session = &session;
        return executor;
    }
    /// The executor must be idle, and keep nothing of its last connection.
    void give_back(std::unique_ptr<BusExecutor> executor) {
        executor->client().cluster.linearizable->session = nullptr;
        if (idle_.size() < kMaxIdle) idle_.push_back(std::move(executor));
    }
    void clear() { idle_.clear(); }

  private:
    static constexpr size_t kMaxIdle = 64;

    const MakeExecutor make_executor_;
    std::vector<std::unique_ptr<BusExecutor>> idle_;
};

}  // namespace torc
