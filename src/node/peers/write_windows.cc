#include "node/peers/write_windows.h"

#include <algorithm>

namespace torc {

void WriteWindows::Release::operator()(Window* window) const {
    window->bytes -= bytes;
    window->total_bytes -= bytes;
}

WriteWindows::Share WriteWindows::reserve(NodeId peer, size_t bytes) {
    // The other senders stop far below this backlog, and the link is reset not far above it.
    constexpr size_t kMaxBacklogBytes = 3 * kWindowBytes;
    Window& window = windows_.try_emplace(peer, total_bytes_).first->second;
    const PeerLink* const link = links_.dialled(peer);
    window.is_left_behind |= (window.bytes >= 2 * kWindowBytes && !is_moving(peer, window)) ||
                             (link != nullptr && link->socket->backlog_bytes() >= kMaxBacklogBytes);
    return window.is_left_behind ? Share() : take_share(window, bytes);
}

WriteWindows::Share WriteWindows::take_share(Window& window, size_t bytes) {
    // A replica may take seconds to merge one huge value in the background, while it serves other writes.
    bytes = std::min(bytes, kWindowBytes / 4);
    if (window.bytes == 0) window.silent_ticks = 0;
    window.bytes += bytes;
    window.total_bytes += bytes;
    return {&window, Release{bytes}};
}

void WriteWindows::note_answer(Share& share) {
    if (share == nullptr) return;
    share->answered_bytes += static_cast<int64_t>(share.get_deleter().bytes);
    share->silent_ticks = 0;
    share.reset();
}

bool WriteWindows::is_moving(NodeId peer, const Window& window) const {
    const Peer* const known = plans_.topology().peer(peer);
    return known != nullptr && known->liveness == Liveness::alive &&
           (window.gets_answers() || links_.is_transferring(peer, clock_.now_ms()));
}

bool WriteWindows::is_moving(NodeId peer) const {
    const auto found = windows_.find(peer);
    return found != windows_.end() && is_moving(peer, found->second);
}

bool WriteWindows::is_any_moving() const {
    return entries_.gets_answers() || std::ranges::any_of(windows_, [this](const auto& each) {
               return is_moving(each.first, each.second);
           });
}

bool WriteWindows::has_room(bool for_large_writer) const {
    return std::ranges::none_of(windows_, [&](const auto& each) {
        const auto& [peer, window] = each;
        return window.bytes >= limit(for_large_writer) && !window.is_left_behind && is_moving(peer, window);
    });
}

void WriteWindows::tick(Window& window) {
    ++window.silent_ticks;
    if (window.watch.is_slow(window.answered_bytes, window.bytes, clock_.now_ms(),
                             clock_.request_timeout_ms() / 4))
        cluster_.loops.note_backlog();
}

void WriteWindows::on_timer() {
    tick(entries_);
    for (auto& [peer, window] : windows_) {
        tick(window);
        const PeerLink* const link = links_.dialled(peer);
        const size_t unsent_bytes = link == nullptr ? 0 : link->socket->queued_bytes();
        if (!window.is_left_behind || std::max(window.bytes, unsent_bytes) >= kWindowBytes) continue;
        window.is_left_behind = false;
        cluster_.backers.void_fetches_from(peer);  // the next fetch brings it the writes that it has missed
    }
    std::erase_if(windows_, [this](const auto& each) {
        return each.second.bytes == 0 && plans_.topology().peer(each.first) == nullptr;
    });
}

}  // namespace torc
