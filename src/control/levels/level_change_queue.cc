#include "control/levels/level_change_queue.h"

#include <utility>

namespace torc {

std::optional<uint64_t> LevelChangeQueue::add(LevelChange change) {
    const std::lock_guard guard(mutex_);
    if (waiting_.size() >= kMostWaiting) return std::nullopt;
    waiting_.push_back(std::move(change));
    return ended_ + waiting_.size();
}

std::optional<LevelChange> LevelChangeQueue::current() const {
    const std::lock_guard guard(mutex_);
    return waiting_.empty() ? std::nullopt : std::optional(waiting_.front());
}

void LevelChangeQueue::end_current(Result<void> outcome) {
    const std::lock_guard guard(mutex_);
    waiting_.pop_front();
    outcomes_.emplace(++ended_, std::move(outcome));
    if (outcomes_.size() > kKeptOutcomes) outcomes_.erase(outcomes_.begin());
}

std::optional<Result<void>> LevelChangeQueue::outcome(uint64_t number) const {
    const std::lock_guard guard(mutex_);
    if (number > ended_) return std::nullopt;
    const auto found = outcomes_.find(number);
    if (found != outcomes_.end()) return found->second;
    return Result<void>(fail(ErrorKind::not_found, "the outcome of the change is no longer known"));
}

}  // namespace torc
