#include "stats/usage_stats.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/config/config.h"
#include "base/text/ascii.h"
#include "stats/shown_words.h"

namespace torc {
namespace {

/// The size of "$12\r\n" or "*3\r\n".
size_t length_line_size(size_t length) {
    size_t bytes = 4;
    for (; length >= 10; length /= 10) ++bytes;
    return bytes;
}

}  // namespace

size_t request_size(Args args) {
    size_t bytes = length_line_size(args.size());
    for (const std::string_view arg : args) bytes += length_line_size(arg.size()) + arg.size() + 2;
    return bytes;
}

UsageStats::UsageStats(unsigned threads, std::function<CpuFacts()> process_cpu)
    : hot_keys_(threads, std::move(process_cpu), [this] { update_min_bytes(); }) {}

void UsageStats::configure(const Config& config) {
    const auto number = [&config](std::string_view name) {
        const int64_t value = std::stoll(config.text(name));
        return value < 0 ? SIZE_MAX : static_cast<size_t>(value);
    };
    requests_.min_bytes = number("commandlog-request-larger-than");
    requests_.max_length = number("commandlog-large-request-max-len");
    replies_.min_bytes = number("commandlog-reply-larger-than");
    replies_.max_length = number("commandlog-large-reply-max-len");

    const std::string metrics =
        config.live.cluster_enabled.load() ? lower_case(config.text("cluster-slot-stats-enabled")) : "";
    const bool cpu = metrics.contains("yes") || metrics.contains("cpu");
    const bool net = metrics.contains("yes") || metrics.contains("net");
    {
        const std::lock_guard guard(mutex_);
        if ((cpu || net) && slots_ == nullptr) slots_ = std::make_unique<std::array<SlotCounters, kSlots>>();
        slot_cpu_ = cpu;
        slot_net_ = net;
    }
    update_min_bytes();
}

void UsageStats::update_min_bytes() {
    const std::lock_guard guard(mutex_);
    min_bytes_ = wants_keys() ? 0 : std::min(requests_.min_bytes.load(), replies_.min_bytes.load());
}

bool UsageStats::is_large(const CommandSpec& spec, MeasuredPart part, size_t bytes) const {
    return (spec.flags & kSkipSlowlog) == 0 &&
           (part == MeasuredPart::request ? requests_ : replies_).takes(bytes);
}

void UsageStats::record_size(MeasuredPart part, size_t bytes, std::vector<std::string> words,
                             const ClientState& client, int64_t now_ms) {
    SizeLog& log = part == MeasuredPart::request ? requests_ : replies_;
    if (log.takes(bytes))
        log.entries.add_shortened(std::move(words), static_cast<int64_t>(bytes), now_ms / 1000,
                                  client.address, client.name, log.max_length.load());
}

void UsageStats::record_sizes(const MeasuredCommand& command, const ClientState& client, int64_t now_ms) {
    if ((command.spec.flags & kSkipSlowlog) != 0) return;
    const auto add_if_large = [&](SizeLog& log, size_t bytes) {
        if (!log.takes(bytes)) return;
        log.entries.add(ShownWords(command.spec, command.args), static_cast<int64_t>(bytes), now_ms / 1000,
                        client.address, client.name, log.max_length.load());
    };
    add_if_large(requests_, command.request_bytes);
    add_if_large(replies_, command.reply_bytes);
}

void UsageStats::record_keys(unsigned thread, const MeasuredCommand& command, std::span<const UsedKey> keys) {
    if (keys.empty()) return;
    if (hot_keys_.is_active())
        hot_keys_.record(thread, keys, {command.ns, command.request_bytes + command.reply_bytes});
    const SlotMetrics metrics = slot_metrics();
    if (!metrics.cpu && !metrics.net) return;
    for (size_t i = 0; i < keys.size(); ++i) {
        // The shares add up to the whole, so a slot that has all the keys is charged exactly.
        const auto add_share = [&](std::atomic<uint64_t>& counter, uint64_t whole) {
            counter.fetch_add((whole + i) / keys.size(), std::memory_order_relaxed);
        };
        SlotCounters& counters = (*slots_)[keys[i].slot];
        if (metrics.cpu) add_share(counters.ns, command.ns);
        if (!metrics.net) continue;
        add_share(counters.bytes_in, command.request_bytes);
        add_share(counters.bytes_out, command.reply_bytes);
    }
}

SlotUse UsageStats::slot_use(SlotId slot) const {
    if (!slot_cpu_.load() && !slot_net_.load()) return {};
    const SlotCounters& counters = (*slots_)[slot];
    return {counters.ns.load(), counters.bytes_in.load(), counters.bytes_out.load()};
}

void UsageStats::reset_slots() {
    const std::lock_guard guard(mutex_);
    if (slots_ == nullptr) return;
    for (SlotCounters& counters : *slots_) counters.ns = counters.bytes_in = counters.bytes_out = 0;
}

}  // namespace torc
