#include "server/io/disk_pool.h"

#include "server/io/thread_name.h"

namespace torc {

DiskPool::DiskPool(unsigned threads, const char* name, void (*on_start)()) {
    for (unsigned i = 0; i < threads; ++i)
        threads_.emplace_back([this, name, on_start] {
            if (on_start != nullptr) on_start();
            work(name);
        });
}

DiskPool::~DiskPool() {
    stop();
}

void DiskPool::submit(std::function<void()> task) {
    {
        std::lock_guard lock(mutex_);
        if (stopping_) return;
        tasks_.push_back(std::move(task));
    }
    wanted_.notify_one();
}

void DiskPool::stop() {
    {
        std::lock_guard lock(mutex_);
        stopping_ = true;
    }
    wanted_.notify_all();
    for (std::thread& thread : threads_) thread.join();
    threads_.clear();
}

void DiskPool::work(const char* name) {
    name_this_thread(name);
    std::unique_lock lock(mutex_);
    for (;;) {
        wanted_.wait(lock, [this] { return stopping_ || !tasks_.empty(); });
        if (tasks_.empty()) return;
        std::function<void()> task = std::move(tasks_.front());
        tasks_.pop_front();
        lock.unlock();
        task();
        task = nullptr;  // what it holds goes before the lock is taken again
        lock.lock();
    }
}

}  // namespace torc
