// Runs the operations that repair and move data in short steps, between the requests of clients. A step lasts
// about kStepNs, and a loop iteration begins no further step after that time. An operation that can't go on
// gets its next step when a read of the disk has ended, or else at the next tick.
//
// Thread rule: the worker's thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <vector>

#include "bus/worker_host.h"
#include "node/peers/local_replica.h"
#include "node/peers/pending_ops.h"

namespace torc {

class BackgroundSteps {
  public:
    static constexpr int64_t kStepNs = 250'000;
    /// The simulator's clock stands still during a step, so this limit ends it there.
    static constexpr unsigned kMaxItemsOfStep = 512;

    BackgroundSteps(const LocalReplica& local, PendingOps& ops)
        : local_(local), ops_(ops), reader_(local.host()) {}

    /// Has BusOp::on_step() called soon, with no shard lock held.
    void schedule(const BusOp& op) { ready_.push_back(op.number); }
    /// Call it from a step that can't finish its work. It is continued soon if only its time was over.
    void continue_later(const BusOp& op);
    /// Call it after each item of a step's work. Outside a step it is always true.
    bool has_time();
    /// The waiting operations get a step whenever a task of this host's run_blocking() has ended.
    WorkerHost& reader() { return reader_; }
    /// Runs a task that walks a part of a shard, as reader() does. Call it only if none is running, so that
    /// the reads of clients don't queue behind many of them.
    void run_walk(std::function<void()> task);
    bool is_walk_running() const { return is_walk_running_->load(); }

    void end_turn() {
        if (__builtin_expect(!ready_.empty() || !waiting_.empty(), 0)) run();
    }
    void on_timer() { wake(); }

  private:
    class Reader final : public WorkerHost {
      public:
        explicit Reader(WorkerHost& host) : host_(host) {}
        void post(std::function<void()> task) override { host_.post(std::move(task)); }
        void run_blocking(std::function<void()> task) override;
        bool take_news() { return has_news_->exchange(false); }

      private:
        WorkerHost& host_;
        const std::shared_ptr<std::atomic<bool>> has_news_ = std::make_shared<std::atomic<bool>>(false);
    };

    void run();
    void wake();

    const LocalReplica& local_;
    PendingOps& ops_;
    Reader reader_;
    const std::shared_ptr<std::atomic<bool>> is_walk_running_ = std::make_shared<std::atomic<bool>>(false);
    std::deque<uint64_t> ready_;
    std::vector<uint64_t> waiting_;
    int64_t step_ends_ns_ = INT64_MAX;
    unsigned items_ = 0;
    bool is_time_over_ = false;
};

}  // namespace torc
