#include "transaction/quiet_queues.h"

#include "transaction/key_namespace.h"

namespace torc {
namespace {

constexpr size_t kMinSiblingQueues = 8;
constexpr uint64_t kRememberedWindows = 15;

/// `bull:` for `bull:send-mail:`, since a queue's name may contain the other separators. May be empty.
std::string_view parent_namespace(std::string_view prefix) {
    const size_t separator = prefix.substr(0, prefix.size() - 1).rfind(prefix.back());
    return separator == std::string_view::npos ? std::string_view() : prefix.substr(0, separator + 1);
}

}  // namespace

QuietQueues::Queues QuietQueues::end_window(const SampleWindow& window, const ColocationRules& rules) {
    ++window_number_;
    for (const TransactionSample& sample : window.samples) add(sample, window);
    std::erase_if(seen_, [&](const auto& queue) {
        return window_number_ - queue.second.last_window >= kRememberedWindows ||
               rules.covering({queue.first, true}) != nullptr || rules.all().size() >= kMaxRules;
    });

    std::map<std::string_view, size_t> siblings;
    for (const auto& [prefix, queue] : seen_) ++siblings[parent_namespace(prefix)];
    for (const ColocationRule& rule : rules.all())
        if (rule.keys.is_prefix) ++siblings[parent_namespace(rule.keys.text)];
    Queues found;
    for (const auto& [prefix, queue] : seen_)
        if (siblings[parent_namespace(prefix)] >= kMinSiblingQueues) found.emplace(prefix, queue);
    return found;
}

void QuietQueues::add(const TransactionSample& sample, const SampleWindow& window) {
    if (!sample.finds_keys || sample.keys.size() < kMinKeysOfQueueScript) return;
    // The keys are sorted, so all share what the first and the last do.
    const RulePattern prefix{
        std::string(shared_namespace(sample.keys.begin()->first, sample.keys.rbegin()->first)), true};
    const auto has_tag = [](const auto& key) { return hashed_part(key.first) != key.first; };
    if (!prefix.is_valid() || parent_namespace(prefix.text).empty() ||
        std::ranges::any_of(sample.keys, has_tag) ||
        (seen_.size() == kMaxRules && !seen_.contains(prefix.text)))
        return;

    Queue& queue = seen_.try_emplace(prefix.text, Queue{{}, window_number_}).first->second;
    if (std::exchange(queue.last_window, window_number_) != window_number_) queue.group.key_uses = 0;
    queue.group.key_uses += window.estimate(sample.keys.size());
    // The choice of a slot needs only the large keys, or else any one.
    for (const auto& [key, bytes] : sample.keys)
        if (queue.group.recurring.empty() || bytes >= KeyGroup::kLargeKeyBytes)
            queue.group.recurring[key] = bytes;
}

}  // namespace torc
