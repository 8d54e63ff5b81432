#include "keyspace/cluster_state/write_sources.h"

#include <algorithm>

namespace torc {

void WriteSources::link_up(NodeId peer, const void* link, bool answers, int64_t now_ms) {
    std::lock_guard guard(mutex_);
    peers_[peer].links.push_back({.link = link, .answers = answers, .up_ms = now_ms});
}

void WriteSources::link_down(NodeId peer, const void* link) {
    std::lock_guard guard(mutex_);
    const auto at = peers_.find(peer);
    if (at == peers_.end()) return;
    std::erase_if(at->second.links, [link](const Link& each) { return each.link == link; });
    if (at->second.links.empty()) peers_.erase(at);
}

void WriteSources::on_answer(NodeId peer, const void* link, uint64_t question, unsigned thread,
                             unsigned threads) {
    std::lock_guard guard(mutex_);
    const auto at = peers_.find(peer);
    if (at == peers_.end()) return;
    const auto from = std::ranges::find(at->second.links, link, &Link::link);
    if (from == at->second.links.end()) return;
    from->answered = std::max(from->answered, question);
    from->thread = thread;
    at->second.threads = threads;
}

bool WriteSources::has_answered(NodeId peer, uint64_t question, int64_t asked_ms, int64_t now_ms) const {
    std::lock_guard guard(mutex_);
    const auto at = peers_.find(peer);
    if (at == peers_.end()) return false;
    const auto& [threads, links] = at->second;
    if (std::ranges::none_of(links, &Link::answers)) {
        // The first link shows when the peer knew of this node.
        const int64_t first_ms = std::ranges::min_element(links, {}, &Link::up_ms)->up_ms;
        return now_ms - std::max(first_ms, asked_ms) >= kLongestRedialMs;
    }
    for (unsigned thread = 0; thread < threads; ++thread)
        if (std::ranges::none_of(
                links, [&](const Link& link) { return link.answered >= question && link.thread == thread; }))
            return false;
    return threads != 0;
}

}  // namespace torc
