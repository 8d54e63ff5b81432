#include "stats/hot_key_tracker.h"

#include <algorithm>
#include <utility>

#include "stats/stopwatch.h"

namespace torc {

HotKeyTracker::HotKeyTracker(unsigned threads, std::function<CpuFacts()> process_cpu,
                             std::function<void()> on_switch)
    : process_cpu_(std::move(process_cpu)), on_switch_(std::move(on_switch)), parts_(threads) {}

void HotKeyTracker::record(unsigned thread, std::span<const UsedKey> keys, CommandCost cost) {
    const uint64_t start = Stopwatch::ticks();
    ThreadPart& part = parts_[thread];
    const std::lock_guard guard(part.mutex);
    if (part.options == nullptr) return;
    const HotKeyOptions& options = *part.options;
    Counts& counts = part.counts;
    const bool is_sampled = part.rng.one_in(options.sample_ratio);
    const CommandCost share{cost.ns / keys.size(), cost.bytes / keys.size()};
    counts.totals.all += cost;
    for (const UsedKey& key : keys) {
        if (!options.slots.empty() && !std::ranges::binary_search(options.slots, key.slot)) continue;
        counts.totals.selected += share;
        if (!is_sampled) continue;
        counts.totals.sampled += share;
        if (options.by_cpu) counts.by_ns.add(key.name, share.ns);
        if (options.by_net) counts.by_bytes.add(key.name, share.bytes);
    }
    counts.overhead_ticks += Stopwatch::ticks() - start;
}

void HotKeyTracker::on_timer(int64_t now_ms) {
    if (!is_active()) return;
    const std::lock_guard guard(mutex_);
    finish_if_due(now_ms);
}

bool HotKeyTracker::start(const HotKeyOptions& options, int64_t now_ms) {
    const std::lock_guard guard(mutex_);
    finish_if_due(now_ms);
    if (is_active()) return false;
    clear_counts();
    session_ = std::make_unique<Session>(Session{options, now_ms, now_ms, process_cpu_(), {}});
    set_active(true);
    return true;
}

bool HotKeyTracker::stop(int64_t now_ms) {
    const std::lock_guard guard(mutex_);
    finish_if_due(now_ms);
    if (!is_active()) return false;
    finish(now_ms);
    return true;
}

bool HotKeyTracker::reset(int64_t now_ms) {
    const std::lock_guard guard(mutex_);
    finish_if_due(now_ms);
    if (is_active()) return false;
    clear_counts();
    session_ = nullptr;
    return true;
}

std::optional<HotKeyReport> HotKeyTracker::summary(int64_t now_ms) {
    const std::lock_guard guard(mutex_);
    return summarize(now_ms);
}

std::optional<HotKeyReport> HotKeyTracker::report(int64_t now_ms) {
    const std::lock_guard guard(mutex_);
    std::optional<HotKeyReport> result = summarize(now_ms);
    if (!result) return result;
    std::vector<HotKey> by_ns, by_bytes;
    for (ThreadPart& part : parts_) {
        const std::lock_guard part_guard(part.mutex);
        part.counts.by_ns.append_to(by_ns);
        part.counts.by_bytes.append_to(by_bytes);
    }
    result->by_ns = heaviest_keys(by_ns, result->options.count);
    result->by_bytes = heaviest_keys(by_bytes, result->options.count);
    return result;
}

std::optional<HotKeyReport> HotKeyTracker::summarize(int64_t now_ms) {
    if (session_ == nullptr) return std::nullopt;
    finish_if_due(now_ms);
    HotKeyReport result;
    result.options = session_->options;
    result.is_active = is_active();
    result.started_ms = session_->started_ms;
    const int64_t end_ms = result.is_active ? now_ms : session_->ended_ms;
    result.duration_ms = std::max<int64_t>(end_ms - result.started_ms, 0);
    const CpuFacts cpu = result.is_active ? process_cpu_() : session_->cpu_at_end;
    result.cpu_user_ms = static_cast<int64_t>((cpu.user - session_->cpu_at_start.user) * 1000);
    result.cpu_system_ms = static_cast<int64_t>((cpu.system - session_->cpu_at_start.system) * 1000);
    for (ThreadPart& part : parts_) {
        const std::lock_guard guard(part.mutex);
        result.totals.all += part.counts.totals.all;
        result.totals.selected += part.counts.totals.selected;
        result.totals.sampled += part.counts.totals.sampled;
        result.overhead_ns += Stopwatch::to_ns(part.counts.overhead_ticks);
    }
    return result;
}

void HotKeyTracker::set_active(bool active) {
    for (ThreadPart& part : parts_) {
        const std::lock_guard guard(part.mutex);
        part.options = active ? &session_->options : nullptr;
    }
    is_active_.store(active);
    on_switch_();
}

void HotKeyTracker::finish(int64_t at_ms) {
    set_active(false);
    session_->ended_ms = at_ms;
    session_->cpu_at_end = process_cpu_();
}

void HotKeyTracker::finish_if_due(int64_t now_ms) {
    if (!is_active() || session_->options.duration_ms == 0) return;
    if (now_ms - session_->started_ms >= session_->options.duration_ms) finish(now_ms);
}

void HotKeyTracker::clear_counts() {
    for (ThreadPart& part : parts_) {
        const std::lock_guard guard(part.mutex);
        part.counts = Counts();
    }
}

}  // namespace torc
