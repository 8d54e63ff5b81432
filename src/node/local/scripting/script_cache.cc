#include "node/local/scripting/script_cache.h"

#include <algorithm>
#include <utility>

namespace torc {

size_t ScriptCache::eval_byte_limit(size_t maxmemory_bytes, size_t script_memory_bytes) {
    // The shares are small because each thread also holds the scripts compiled, at several times their size.
    constexpr size_t kMinOfMaxmemory = 2 << 20;
    const size_t limit = script_memory_bytes / 16;
    return maxmemory_bytes == 0 ? limit : std::min(limit, std::max(maxmemory_bytes / 100, kMinOfMaxmemory));
}

std::pair<ScriptCache::Entry&, bool> ScriptCache::insert(const std::string& name,
                                                         std::shared_ptr<const Script> script) {
    const auto [at, is_new] = entries_.try_emplace(name);
    if (is_new) {
        bytes_ += name.size() + script->source.size();
        at->second.script = std::move(script);
    }
    return {at->second, is_new};
}

void ScriptCache::add_evictable(const std::string& name, std::shared_ptr<const Script> script,
                                size_t byte_limit) {
    const std::lock_guard guard(mutex_);
    const auto [entry, is_new] = insert(name, std::move(script));
    if (!is_new) return;
    entry.in_eval_order = eval_order_.insert(eval_order_.end(), name);
    eval_bytes_ += entry.script->source.size();
    while (eval_order_.size() > kMaxEvalScripts || (eval_bytes_ > byte_limit && eval_order_.size() > 1))
        evict_oldest();
}

void ScriptCache::add_permanent(const std::string& name, std::shared_ptr<const Script> script) {
    const std::lock_guard guard(mutex_);
    Entry& entry = insert(name, std::move(script)).first;
    if (!entry.in_eval_order) return;
    eval_order_.erase(*entry.in_eval_order);
    entry.in_eval_order.reset();
    eval_bytes_ -= entry.script->source.size();
}

void ScriptCache::evict_oldest() {
    const auto oldest = entries_.find(eval_order_.front());
    const size_t source_bytes = oldest->second.script->source.size();
    eval_bytes_ -= source_bytes;
    bytes_ -= oldest->first.size() + source_bytes;
    entries_.erase(oldest);
    if (last_evicted_.size() == kMaxEvalScripts) last_evicted_.pop_front();
    last_evicted_.push_back(std::move(eval_order_.front()));
    eval_order_.pop_front();
    evictions_.fetch_add(1, std::memory_order_relaxed);
}

std::shared_ptr<const ScriptCache::Script> ScriptCache::use(const std::string& name) {
    const std::lock_guard guard(mutex_);
    const auto found = entries_.find(name);
    if (found == entries_.end()) return nullptr;
    const Entry& entry = found->second;
    if (entry.in_eval_order) eval_order_.splice(eval_order_.end(), eval_order_, *entry.in_eval_order);
    return entry.script;
}

bool ScriptCache::contains(const std::string& name) const {
    const std::lock_guard guard(mutex_);
    return entries_.contains(name);
}

void ScriptCache::clear() {
    const std::lock_guard guard(mutex_);
    entries_ = decltype(entries_)();  // frees the buckets too
    eval_order_.clear();
    bytes_ = eval_bytes_ = 0;
}

std::optional<std::vector<std::string>> ScriptCache::evicted_since(uint64_t& seen) const {
    const std::lock_guard guard(mutex_);
    const uint64_t missed = evictions() - std::exchange(seen, evictions());
    if (missed > last_evicted_.size()) return std::nullopt;
    return std::vector(last_evicted_.end() - static_cast<ptrdiff_t>(missed), last_evicted_.end());
}

ScriptCache::Stats ScriptCache::stats() const {
    const std::lock_guard guard(mutex_);
    return {entries_.size(), bytes_, evictions() - evictions_at_reset_};
}

void ScriptCache::reset_stats() {
    const std::lock_guard guard(mutex_);
    evictions_at_reset_ = evictions();
}

}  // namespace torc
