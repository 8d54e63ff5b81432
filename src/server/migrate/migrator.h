// The threads that run MIGRATE (node/local/dispatch/migration.h). They start as jobs come, up to
// kMaxThreads, and further jobs wait for one of them. Each job reaches the keys through a connection inside
// the process, so routing, cold keys, the log and replicas work as for any command.
//
// Thread rule: start() on any thread; stop() once, while the loops still run.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <memory>
#include <mutex>
#include <thread>
#include <vector>

#include "server/migrate/target_pool.h"

namespace torc {

class EventLoop;
struct MigrationJob;
struct NodeCore;

class Migrator {
  public:
    static constexpr size_t kMaxThreads = 32;

    Migrator(NodeCore& node, EventLoop& loop, TargetPool::Tls tls);
    ~Migrator() { stop(); }
    Migrator(const Migrator&) = delete;
    Migrator& operator=(const Migrator&) = delete;

    void start(std::shared_ptr<MigrationJob> job);
    /// Interrupts the running jobs. Those that haven't begun get no reply.
    void stop();

  private:
    void work();
    /// Returns null when the threads are to end.
    std::shared_ptr<MigrationJob> next_job();
    void run(MigrationJob& job);

    NodeCore& node_;
    EventLoop& loop_;
    Alarm stop_;
    TargetPool targets_;
    std::mutex mutex_;
    std::condition_variable wanted_;
    std::deque<std::shared_ptr<MigrationJob>> jobs_;
    std::vector<std::thread> threads_;
    size_t idle_threads_ = 0;
    bool is_stopping_ = false;
};

}  // namespace torc
