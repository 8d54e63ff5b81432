#include "node/leaderless/cleanup/field_expirer.h"

#include "commands/hash/field_removal.h"
#include "node/local/core/worker_core.h"

namespace torc {
namespace {

constexpr size_t kMaxQueuedHashes = 8192;
constexpr size_t kMaxUnansweredSteps = 256;
/// The work of one loop iteration, about a millisecond. A step costs as much as a few fields.
constexpr uint64_t kFieldsPerTurn = 256, kFieldsPerStep = 2;

}  // namespace

FieldExpirer::FieldExpirer(WorkerCore& worker, MayExpire may_expire)
    : worker_(worker), may_expire_(std::move(may_expire)) {}

void FieldExpirer::add(DbId db, std::string_view key) {
    const auto [hash, is_new] = hashes_.emplace(db, key);
    if (is_new) queue_.push_back(hash);
    run_soon();
}

bool FieldExpirer::is_full() const {
    return queue_.size() >= kMaxQueuedHashes;
}

void FieldExpirer::run_soon() {
    if (queue_.empty() || std::exchange(is_posted_, true)) return;
    worker_.host.post([this, lives = std::weak_ptr(lives_)] {
        if (!lives.expired()) run_steps();
    });
}

void FieldExpirer::run_steps() {
    is_posted_ = false;
    if (worker_.scripting != nullptr) return;
    if (executor_ == nullptr) {
        executor_ = std::make_unique<BusExecutor>(worker_);
        executor_->client().state->no_touch = true;
    }
    const auto removed = [this] { return worker_.counters.expired_fields.load(std::memory_order_relaxed); };
    const uint64_t removed_before = removed();
    for (uint64_t steps = 0; steps * kFieldsPerStep + removed() - removed_before < kFieldsPerTurn; ++steps) {
        // The next reply calls run_soon().
        if (queue_.empty() || executor_->has_work() || hashes_.size() - queue_.size() >= kMaxUnansweredSteps)
            return;
        const auto hash = queue_.front();
        queue_.pop_front();
        if (may_expire_(hash->second))
            start_step(hash);
        else
            hashes_.erase(hash);
    }
    run_soon();
}

void FieldExpirer::start_step(Hashes::iterator hash) {
    BusExecutor::Settings settings;
    settings.db = hash->first;
    if (worker_.coordinator != nullptr) settings.writes = std::make_shared<WriteAcks>();
    executor_->run(&kRemoveFieldsCommand, {kRemoveFieldsCommand.name, hash->second}, settings,
                   [this, hash](std::string_view reply) {
                       if (reply == kMoreFieldsToRemove)
                           queue_.push_back(hash);
                       else
                           hashes_.erase(hash);
                       run_soon();
                   });
}

}  // namespace torc
