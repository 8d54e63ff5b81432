#include "server/merge_pool.h"

#include <algorithm>
#include <utility>

namespace torc {
namespace {

constexpr unsigned kMaxMergingThreads = 16;  // with the maintenance thread
constexpr int64_t kSampleEveryNs = 100'000'000;
constexpr int64_t kIdlePercent = 5;  // of one processor; timers and monitoring take less

}  // namespace

MergePool::MergePool(Load load, const Clock& clock, std::function<bool()> step)
    : load_(std::move(load)),
      clock_(clock),
      step_(std::move(step)),
      threads_(std::clamp(std::min(load_.io_threads, load_.processors), 1U, kMaxMergingThreads) - 1),
      sampled_at_ns_(clock.monotonic_ns()),
      pool_(threads_, "torc-merge") {}

void MergePool::offer_help() {
    const std::lock_guard guard(mutex_);
    for (const unsigned allowed = allowed_helpers(); helpers_ < allowed; ++helpers_)
        pool_.submit([this] { help(); });
}

unsigned MergePool::helpers() {
    const std::lock_guard guard(mutex_);
    return helpers_;
}

void MergePool::stop() {
    {
        const std::lock_guard guard(mutex_);
        threads_ = 0;
    }
    pool_.stop();
}

void MergePool::help() {
    std::unique_lock lock(mutex_);
    for (bool has_more = true; has_more && helpers_ <= allowed_helpers();) {
        lock.unlock();
        has_more = step_();
        lock.lock();
    }
    --helpers_;
}

unsigned MergePool::allowed_helpers() {
    if (threads_ == 0) return 0;
    const int64_t now_ns = clock_.monotonic_ns();
    if (const int64_t elapsed_ns = now_ns - sampled_at_ns_; elapsed_ns >= kSampleEveryNs) {
        const int64_t cpu_ns = load_.io_cpu_ns();
        const int64_t percent = (cpu_ns - std::exchange(sampled_cpu_ns_, cpu_ns)) / (elapsed_ns / 100);
        // A processor that serves clients for a part of the time is not idle.
        const int64_t serving = (std::max<int64_t>(percent - kIdlePercent, 0) + 99) / 100;
        idle_processors_ = static_cast<unsigned>(std::max<int64_t>(load_.processors - 1 - serving, 0));
        sampled_at_ns_ = now_ns;
    }
    return std::min(threads_, idle_processors_);
}

}  // namespace torc
