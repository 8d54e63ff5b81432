#include "node/local/clients/reply_queue.h"

#include <algorithm>
#include <utility>

#include "node/local/clients/client_core.h"

namespace torc {

void ReplyQueue::grow() {
    constexpr size_t kFirstSlots = 4;
    std::vector<Slot> larger(std::max(2 * ring_.size(), kFirstSlots));
    for (uint64_t number = first_; number != next_number(); ++number)
        larger[number & (larger.size() - 1)] = std::move(slot_of(number));
    ring_ = std::move(larger);
}

inline ReplyQueue::Slot& ReplyQueue::push(size_t bytes, Lsn seen, Lsn own) {
    if (__builtin_expect(size_ == ring_.size(), 0)) grow();
    Slot& slot = slot_of(first_ + size_++);
    slot.seen = seen;
    slot.own = own;
    bytes_ += bytes;
    return slot;
}

uint64_t ReplyQueue::push_pending(std::string_view bytes, Lsn seen, Lsn own, bool muted) {
    Slot& slot = push(bytes.size(), seen, own);
    if (!bytes.empty()) slot.bytes.append(bytes);
    slot.ready = false;
    slot.muted = muted;
    slot.replies = 1;
    return next_number() - 1;
}

void ReplyQueue::push_ready(std::string bytes, Lsn seen, Lsn own, uint32_t replies) {
    Slot& slot = push(bytes.size(), seen, own);
    slot.bytes = std::move(bytes);
    slot.ready = true;
    slot.muted = false;
    slot.replies = replies;
}

inline ReplyQueue::Slot* ReplyQueue::at(uint64_t number) {
    if (client_ == nullptr || number < first_ || number - first_ >= size_) return nullptr;
    Slot& slot = slot_of(number);
    return slot.ready ? nullptr : &slot;
}

void ReplyQueue::complete(uint64_t number, uint32_t count) {
    bool any = false;
    for (const uint64_t end = number + count; number != end; ++number) {
        Slot* const slot = at(number);
        if (slot == nullptr) continue;
        slot->ready = true;
        any = true;
    }
    if (any) drain();
}

void ReplyQueue::complete(uint64_t number, std::string_view bytes) {
    if (Slot* slot = at(number)) {
        bytes_ += bytes.size() - slot->bytes.size();
        slot->bytes.clear();
        slot->bytes.append(bytes);
        slot->ready = true;
        client_->check_unsent();  // thousands of forwarded commands may each bring a large reply
        drain();
    }
}

bool ReplyQueue::attach(uint64_t number, std::unique_ptr<ForwardedCommand> command) {
    if (number < first_ || number >= next_number()) return false;
    slot_of(number).command = std::move(command);
    return true;
}

void ReplyQueue::detach() {
    for (Slot& slot : ring_)
        if (slot.command != nullptr) account_abandoned(*client_, *std::exchange(slot.command, nullptr));
    client_ = nullptr;
}

ForwardedCommand* ReplyQueue::attached(uint64_t number) {
    const Slot* const slot = at(number);
    return slot == nullptr ? nullptr : slot->command.get();
}

void ReplyQueue::logged_from(uint64_t number, Lsn lsn) {
    for (number = std::max(number, first_); number < next_number(); ++number)
        slot_of(number).seen = slot_of(number).own = lsn;
}

void ReplyQueue::release(uint64_t number) {
    std::erase(held_, number);
    if (client_ != nullptr) drain();
}

inline bool ReplyQueue::first_may_leave() {
    return size_ != 0 && slot_of(first_).ready && (held_.empty() || std::ranges::find(held_, first_) == held_.end());
}

void ReplyQueue::drain() {
    constexpr size_t kKeptSlots = 64;
    if (!first_may_leave()) return;
    while (first_may_leave()) {
        Slot& slot = slot_of(first_);
        if (slot.command != nullptr) account_reply(*client_, *std::exchange(slot.command, nullptr), slot.bytes);
        if (__builtin_expect(diverted_ != nullptr, 0)) {
            *std::exchange(diverted_, nullptr) = slot.bytes;
            slot.replies = 0;
        } else if (!slot.muted) {
            client_->output.append(slot.bytes);
        }
        bytes_ -= slot.bytes.size();
        client_->seen_lsn = std::max(client_->seen_lsn, slot.seen);
        client_->own_lsn = std::max(client_->own_lsn, slot.own);
        client_->unmarked_replies += slot.replies;
        client_->end_reply();
        slot.bytes.clear();
        if (slot.bytes.capacity() > std::string().capacity()) slot.bytes.shrink_to_fit();
        --size_;
        ++first_;
    }
    if (size_ == 0 && ring_.size() > kKeptSlots) ring_ = std::vector<Slot>();
    client_->set_dirty();
    client_->replies_came();
}

void ReplyTicket::fail(std::string_view text) const {
    std::string line = "-";
    line += text;
    line += "\r\n";
    complete(line);
}

}  // namespace torc
