#include "node/peers/background_steps.h"

#include <utility>

#include "base/check.h"

namespace torc {

void BackgroundSteps::Reader::run_blocking(std::function<void()> task) {
    host_.run_blocking([task = std::move(task), has_news = has_news_, &host = host_]() mutable {
        std::exchange(task, nullptr)();  // its captures are gone before the worker looks
        has_news->store(true);
        host.post([] {});
    });
}

void BackgroundSteps::run_walk(std::function<void()> task) {
    const bool was_running = is_walk_running_->exchange(true);
    TORC_CHECK(!was_running);
    reader_.run_blocking([task = std::move(task), is_running = is_walk_running_] {
        task();
        is_running->store(false);
    });
}

void BackgroundSteps::continue_later(const BusOp& op) {
    is_time_over_ ? ready_.push_back(op.number) : waiting_.push_back(op.number);
}

bool BackgroundSteps::has_time() {
    if (step_ends_ns_ == INT64_MAX) return true;
    is_time_over_ = ++items_ >= kMaxItemsOfStep || local_.clock().monotonic_ns() >= step_ends_ns_;
    return !is_time_over_;
}

void BackgroundSteps::wake() {
    ready_.insert(ready_.end(), waiting_.begin(), waiting_.end());
    waiting_.clear();
}

void BackgroundSteps::run() {
    if (reader_.take_news()) wake();
    if (ready_.empty()) return;
    local_.release_locks();
    const int64_t began_ns = local_.clock().monotonic_ns();
    for (int64_t now_ns = began_ns; !ready_.empty() && !is_time_over_ && now_ns - began_ns < kStepNs;
         now_ns = local_.clock().monotonic_ns()) {
        const uint64_t op = ready_.front();
        ready_.pop_front();
        step_ends_ns_ = now_ns + kStepNs;
        items_ = 0;
        ops_.step(op, &BusOp::on_step);
    }
    step_ends_ns_ = INT64_MAX;
    is_time_over_ = false;
    if (!ready_.empty()) reader_.post([] {});
}

}  // namespace torc
