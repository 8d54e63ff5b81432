#include "node/routing/hold_queue.h"

#include <algorithm>
#include <utility>

namespace torc {
namespace {

bool is_message(const HoldQueue::Command& command) {
    return command.request.keys.empty();
}

}  // namespace

bool HoldQueue::has_path(NodeId node) const {
    return !has_only_messages() && std::ranges::any_of(entries_, [node](const Entry& entry) {
        return entry.command.node == node && !is_message(entry.command);
    });
}

void HoldQueue::note_step(const PipelineStep& step, uint64_t reply) {
    follows_earlier_ = step.follows_earlier;
    if (!entries_.empty() && (!step.follows_earlier || run_.admits(step))) return run_.add(step);
    run_.begin(step);
    run_begin_ = reply;
}

void HoldQueue::push(Command command) {
    messages_ += is_message(command) ? 1 : 0;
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
    messages_ -= is_message(command) ? 1 : 0;
    return command;
}

}  // namespace torc
