#include "node/local/scripting/interpreter_pool.h"

#include <utility>

#include "node/local/scripting/script_cache.h"
#include "script/interpreter.h"

namespace torc {

struct InterpreterPool::Slot {
    Slot(size_t memory_limit, uint64_t evictions) : interpreter(memory_limit), evictions_seen(evictions) {}

    Interpreter interpreter;
    uint64_t evictions_seen;
    size_t counted_bytes = 0;  // its share of used_bytes_
};

InterpreterPool::InterpreterPool(const ScriptCache& cache, std::function<size_t()> memory_limit)
    : cache_(cache), memory_limit_(std::move(memory_limit)) {}

InterpreterPool::~InterpreterPool() = default;

InterpreterPool::Lease::Lease(InterpreterPool& pool, unsigned thread) : pool_(pool), thread_(thread) {
    {
        const std::lock_guard guard(pool_.mutex_);
        if (thread_ >= pool_.idle_.size()) pool_.idle_.resize(thread_ + 1);
        slot_ = std::move(pool_.idle_[thread_]);
        generation_ = pool_.generation_;
    }
    if (slot_ == nullptr) slot_ = std::make_unique<Slot>(pool_.memory_limit_(), pool_.cache_.evictions());
    pool_.forget_evicted(*slot_);
}

InterpreterPool::Lease::~Lease() {
    const std::lock_guard guard(pool_.mutex_);
    if (generation_ != pool_.generation_) return;
    pool_.used_bytes_ -= std::exchange(slot_->counted_bytes, slot_->interpreter.used_bytes());
    pool_.used_bytes_ += slot_->counted_bytes;
    // The place is taken if the thread leased a second interpreter while a slow script ran in this one.
    slot_.swap(pool_.idle_[thread_]);
    if (slot_ != nullptr) pool_.used_bytes_ -= slot_->counted_bytes;
}

Interpreter& InterpreterPool::Lease::interpreter() {
    return slot_->interpreter;
}

void InterpreterPool::forget_evicted(Slot& slot) const {
    if (slot.evictions_seen == cache_.evictions()) return;
    const auto names = cache_.evicted_since(slot.evictions_seen);
    if (!names) return slot.interpreter.clear();  // it compiles again what it needs
    for (const std::string& name : *names) slot.interpreter.forget(name);
}

void InterpreterPool::clear() {
    std::vector<std::unique_ptr<Slot>> freed;  // after the lock is released
    const std::lock_guard guard(mutex_);
    freed.resize(idle_.size());
    freed.swap(idle_);
    ++generation_;
    used_bytes_ = 0;
}

size_t InterpreterPool::used_bytes() const {
    const std::lock_guard guard(mutex_);
    return used_bytes_;
}

}  // namespace torc
