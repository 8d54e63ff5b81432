// Removes expired hash fields in the background, on a single node and on a cluster.
//
// Queued hashes take turns: each gets one bounded step (commands/hash/field_removal.h), and goes to the end
// of the queue if it has more. A loop iteration runs only a few steps. The queue may drop a hash at any time,
// because the index that found it offers it again for as long as it has expired fields.
//
// Thread rule: the worker's thread.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "node/local/core/active_expiry.h"
#include "node/peers/bus_executor.h"

namespace torc {

class FieldExpirer final : public DueHashes {
  public:
    /// Asked before each step: is this node still the one that expires the key?
    using MayExpire = std::function<bool(std::string_view key)>;

    FieldExpirer(WorkerCore& worker, MayExpire may_expire);

    void add(DbId db, std::string_view key) override;
    bool is_full() const override;
    /// Resumes the steps if something has stalled them.
    void on_timer() { run_soon(); }

  private:
    using Hashes = std::set<std::pair<DbId, std::string>>;

    void run_soon();
    void run_steps();
    void start_step(Hashes::iterator hash);

    WorkerCore& worker_;
    const MayExpire may_expire_;
    Hashes hashes_;  // queued, or waiting for the reply to a step
    std::deque<Hashes::iterator> queue_;
    bool is_posted_ = false;
    std::shared_ptr<bool> lives_ = std::make_shared<bool>();  // guards posted tasks
    std::unique_ptr<BusExecutor> executor_;                   // null until it is needed
};

}  // namespace torc
