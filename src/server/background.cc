#include "server/background.h"

#include <pthread.h>

#include <chrono>
#include <ctime>
#include <future>
#include <vector>

#include "base/config/config.h"
#include "base/io/log.h"
#include "base/io/thread_scheduling.h"
#include "base/memory/allocator.h"
#include "base/memory/machine_limits.h"
#include "node/local/core/node_core.h"
#include "node/node.h"
#include "server/io/thread_name.h"

namespace torc {
namespace {

constexpr std::chrono::seconds kSyncRhythm{1};
constexpr std::chrono::milliseconds kMachineMemoryInterval{250};

/// A thread that has ended no longer counts.
std::function<int64_t()> cpu_meter_of(std::span<std::thread> threads) {
    std::vector<clockid_t> clocks;
    for (std::thread& thread : threads)
        if (clockid_t clock{}; ::pthread_getcpuclockid(thread.native_handle(), &clock) == 0)
            clocks.push_back(clock);
    return [clocks] {
        int64_t sum_ns = 0;
        for (const clockid_t clock : clocks)
            if (timespec used{}; ::clock_gettime(clock, &used) == 0)
                sum_ns += used.tv_sec * 1'000'000'000 + used.tv_nsec;
        return sum_ns;
    };
}

}  // namespace

Background::Background(Node& node, std::function<void(const Result<void>&)> loaded)
    : node_(node), loaded_(std::move(loaded)) {
    node_.on_sync_wanted([this] {
        {
            std::lock_guard lock(mutex_);
            if (sync_wanted_) return;
            sync_wanted_ = true;
        }
        changed_.notify_all();
    });
    node_.on_maintenance_wanted([this] {
        {
            std::lock_guard lock(mutex_);
            maintenance_wanted_ = true;
        }
        changed_.notify_all();
    });
}

Background::~Background() {
    stop();
    node_.on_sync_wanted([] {});
    node_.on_maintenance_wanted([] {});
}

void Background::start(std::span<std::thread> io_threads) {
    merge_pool_.emplace(MergePool::Load{.processors = static_cast<unsigned>(usable_processors()),
                                        .io_threads = static_cast<unsigned>(io_threads.size()),
                                        .io_cpu_ns = cpu_meter_of(io_threads)},
                        system_clock(), [this] { return node_.help_merge(); });
    loader_ = std::thread([this] { load_and_warm(); });
}

void Background::stop() {
    {
        std::lock_guard lock(mutex_);
        stopping_ = true;
    }
    changed_.notify_all();
    stopped_.notify_all();
    if (merge_pool_) merge_pool_->stop();
    // The loader starts the others, so it is joined first.
    for (std::thread* thread : {&loader_, &sync_, &maintenance_, &memory_}) {
        if (thread->joinable()) thread->join();
    }
}

bool Background::stopping() {
    std::lock_guard lock(mutex_);
    return stopping_;
}

bool Background::pause(std::chrono::microseconds time) {
    std::unique_lock lock(mutex_);
    changed_.wait_for(lock, time, [this] { return stopping_ || maintenance_wanted_; });
    maintenance_wanted_ = false;
    return !stopping_;
}

void Background::load_and_warm() {
    name_this_thread("torc-loader");
    follow_machine_memory();
    // Search indexes are built during the load, and must see the automatic limit once they come near it.
    std::promise<void> has_loaded;
    std::thread watcher([this, loaded = has_loaded.get_future()] {
        name_this_thread("torc-memory");
        while (loaded.wait_for(kMachineMemoryInterval) == std::future_status::timeout)
            if (node_.core().store->load_progress() == 1) follow_machine_memory();
    });
    const Result<void> result = node_.load();
    has_loaded.set_value();
    watcher.join();
    if (result) {
        sync_ = std::thread([this] { sync_on_time(); });
        maintenance_ = std::thread([this] { maintain(); });
        memory_ = std::thread([this] { limit_memory(); });
    }
    loaded_(result);
    if (!result) return;
    while (!stopping() && node_.warm_step()) {
    }
}

void Background::sync_on_time() {
    name_this_thread("torc-sync");
    for (;;) {
        {
            std::unique_lock lock(mutex_);
            changed_.wait_for(lock, kSyncRhythm, [this] { return stopping_ || sync_wanted_; });
            if (stopping_) return;  // Node::shutdown() syncs last
            // Lowered before the sync: who asks while it runs needs another one.
            sync_wanted_ = false;
        }
        node_.sync_step();
    }
}

void Background::maintain() {
    name_this_thread("torc-maintain");
    schedule_behind_clients();
    for (;;) {
        const int64_t rest_us = node_.maintenance_step();
        if (rest_us == 0) merge_pool_->offer_help();
        if (!pause(std::chrono::microseconds(rest_us))) return;
    }
}

void Background::follow_machine_memory() {
    if (!automatic_limit_.update(MachineMemory::of_this_process())) return;
    Config& config = node_.config();
    config.set_automatic_limit(static_cast<int64_t>(automatic_limit_.bytes()));
    if (config.live.has_automatic_limit())
        log_notice("maxmemory is 0, and this process has memory for {} MB of data. Beyond that, values stay on disk "
                   "only, or writes are refused if there is no log", automatic_limit_.bytes() >> 20);
}

void Background::limit_memory() {
    name_this_thread("torc-memory");
    schedule_behind_clients();
    free_without_cache();
    for (std::chrono::steady_clock::time_point next_update;;) {
        if (const auto now = std::chrono::steady_clock::now(); now >= next_update) {
            follow_machine_memory();
            next_update = now + kMachineMemoryInterval;
        }
        const std::chrono::microseconds rest(node_.memory_step());
        std::unique_lock lock(mutex_);
        if (stopped_.wait_for(lock, rest, [this] { return stopping_; })) return;
    }
}

}  // namespace torc
