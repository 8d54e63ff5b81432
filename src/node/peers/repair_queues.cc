#include "node/peers/repair_queues.h"

#include <utility>

namespace torc {
namespace {

constexpr size_t kRepairRoomBytes = size_t{8} << 20, kMaxQueuedAnswerBytes = size_t{256} << 20;

int64_t bytes_that_left(const PeerLink& link) {
    return link.sent_bytes - static_cast<int64_t>(link.socket->queued_bytes());
}

}  // namespace

bool RepairQueues::has_room(const PeerLink& link) {
    return link.socket->queued_bytes() + link.frame.size() < kRepairRoomBytes;
}

bool RepairQueues::add(PeerLink& link, Waiting waiting) {
    if (waiting.message.size() > size_limits_of(link.version()).message_bytes()) return false;
    if (waiting.message.size() < kLargeMessageBytes) {
        links_.frame_of(link) += waiting.message;
        return true;
    }
    const auto [at, is_new] = queues_.try_emplace(link.number);
    if (is_new) at->second.turn_at = link.sent_bytes + static_cast<int64_t>(link.frame.size());
    // A request goes when its operation ends, but an answer stays even if nobody waits for it any more.
    size_t queued_bytes = 0;
    for (const Waiting& each : at->second.messages) queued_bytes += each.message.size();
    if (waiting.op == kNoOp && queued_bytes >= kMaxQueuedAnswerBytes) return false;
    at->second.messages.push_back(std::move(waiting));
    return true;
}

void RepairQueues::release() {
    for (auto at = queues_.begin(); at != queues_.end();) {
        PeerLink* const link = links_.find(at->first);
        if (link != nullptr) release(*link, at->second);
        at = link == nullptr || at->second.messages.empty() ? queues_.erase(at) : std::next(at);
    }
}

void RepairQueues::release(PeerLink& link, Queue& queue) {
    const size_t due_bytes = bytes_that_left(link) >= queue.turn_at ? kRepairRoomBytes / 2 : 0;
    for (size_t bytes = 0; !queue.messages.empty() && (bytes < due_bytes || has_room(link));) {
        const Waiting next = std::move(queue.messages.front());
        queue.messages.pop_front();
        if (!is_wanted(next)) continue;
        links_.frame_of(link) += next.message;
        bytes += next.message.size();
        queue.turn_at = link.sent_bytes + static_cast<int64_t>(link.frame.size());
    }
}

void RepairQueues::on_timer() {
    std::erase_if(watches_, [this](const auto& each) { return links_.find(each.first) == nullptr; });
    for (const auto& [number, link] : links_.all()) {
        size_t queued_bytes = link->socket->queued_bytes();
        if (const auto found = queues_.find(number); found != queues_.end()) {
            std::erase_if(found->second.messages, [this](const Waiting& each) { return !is_wanted(each); });
            for (const Waiting& each : found->second.messages) queued_bytes += each.message.size();
        }
        if (watches_[number].is_slow(bytes_that_left(*link), queued_bytes, clock_.now_ms(),
                                     clock_.request_timeout_ms() / 4))
            cluster_.loops.note_backlog();
    }
}

}  // namespace torc
