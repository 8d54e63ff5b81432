#include "node/routing/hold_queue.h"

#include <algorithm>
#include <ranges>
#include <utility>

namespace torc {

bool HoldQueue::has_path(NodeId node) const {
    return !has_only_messages() &&
           std::ranges::any_of(entries_, [node](const Entry& entry) { return entry.command.node == node; });
}

void HoldQueue::note_step(const PipelineStep& step, uint64_t reply) {
    follows_earlier_ = step.follows_earlier;
    if (!entries_.empty() && (!step.follows_earlier || run_.admits(step))) return run_.add(step);
    run_.begin(step);
    run_begin_ = reply;
}

/// The last message stands for all, since they leave in order.
void HoldQueue::note_passed_messages(HeldMessages& all) {
    const auto is_message = [](const Entry& entry) { return entry.command.is_message(); };
    Command& last = std::ranges::find_if(entries_ | std::views::reverse, is_message)->command;
    if (last.mark == nullptr) last.mark = all.add();
}

void HoldQueue::push(Command command) {
    messages_ += command.is_message() ? 1 : 0;
    entries_.push_back({std::move(command), follows_earlier_ ? run_begin_ : 0});
}

std::optional<uint64_t> HoldQueue::awaited_reply(const ReplyQueue& replies, NodeId node, bool is_strict) {
    const Entry& entry = entries_.front();
    const uint64_t end = is_strict ? entry.command.reply : entry.follows;
    if (std::exchange(checked_node_, node) != node) checked_to_ = 0;
    if (checked_to_ < end) checked_to_ = replies.first_unanswered(checked_to_, end, node);
    return checked_to_ < end ? std::optional(checked_to_) : std::nullopt;
}

HoldQueue::Command HoldQueue::pop() {
    Command command = std::move(entries_.front().command);
    entries_.pop_front();
    messages_ -= command.is_message() ? 1 : 0;
    return command;
}

}  // namespace torc
