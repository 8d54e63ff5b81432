#include "bus/message_backlog.h"

#include <algorithm>

namespace torc {

void MessageBacklog::push(std::shared_ptr<const KeptMessage> message) {
    bytes_ += message->bytes();
    messages_.push_back(std::move(message));
}

void MessageBacklog::pop() {
    bytes_ -= messages_.front()->bytes();
    messages_.pop_front();
    if (sent_count_ != 0) --sent_count_;
}

void MessageBacklog::trim(int64_t min_number, size_t max_bytes) {
    while (!messages_.empty() && (messages_.front()->number < min_number || bytes_ > max_bytes)) {
        add_to_gap(*messages_.front());
        pop();
    }
}

void MessageBacklog::add_to_gap(const KeptMessage& message) {
    constexpr size_t kBytesPerName = 80;
    gap_.last_number = message.number;
    if (has_unnamed_gap() || !gap_.channels.emplace(message.to_shard_channel, message.channel).second) return;
    gap_.name_bytes += kBytesPerName + message.channel.size();
    if (has_unnamed_gap()) gap_.channels.clear();
}

bool MessageBacklog::may_send() const {
    return (sent_count_ < messages_.size() || gap_.last_number > sent_.number) &&
           sent_.bytes - acknowledged_.bytes < kWindowBytes;
}

void MessageBacklog::take(MessageBatch& batch) {
    constexpr size_t kBatchBytes = size_t{256} << 10;
    // A gap of messages that are on this link already is no loss, unless the link breaks.
    if (gap_.last_number > sent_.number) {
        batch.gap = MessageBatch::Gap{gap_.last_number};
        for (const auto& [is_shard_channel, name] : gap_.channels)
            batch.gap->channels.push_back({is_shard_channel, name});
        sent_ = {gap_.last_number, sent_.bytes + gap_.name_bytes};
    }
    const uint64_t full = sent_.bytes + kBatchBytes;
    for (; sent_count_ < messages_.size() && sent_.bytes < full; ++sent_count_) {
        const KeptMessage& kept = *messages_[sent_count_];
        if (kept.is_lost && (batch.gap || !batch.entries.empty())) return;  // a gap begins its batch
        if (kept.is_lost)
            batch.gap = MessageBatch::Gap{kept.number, {{kept.to_shard_channel, kept.channel}}};
        else
            batch.entries.push_back(
                {kept.number, {kept.to_shard_channel, kept.channel, kept.text, kept.is_event}});
        sent_ = {kept.number, sent_.bytes + kept.bytes()};
    }
}

void MessageBacklog::acknowledge(Position position) {
    acknowledged_.number = std::max(acknowledged_.number, position.number);
    acknowledged_.bytes = std::max(acknowledged_.bytes, position.bytes);
    sent_.number = std::max(sent_.number, position.number);  // the answer may be that of an earlier link
    while (!messages_.empty() && messages_.front()->number <= position.number) pop();
    if (gap_.last_number <= position.number) gap_ = {};
}

void MessageBacklog::rewind() {
    sent_count_ = 0;
    sent_.number = acknowledged_.number;
    acknowledged_.bytes = sent_.bytes;
}

bool MessageBacklog::awaits_up_to(int64_t number) const {
    if (gap_.last_number != 0) return acknowledged_.number < number;
    return !messages_.empty() && messages_.front()->number <= number;
}

}  // namespace torc
