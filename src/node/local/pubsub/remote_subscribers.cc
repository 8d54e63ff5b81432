#include "node/local/pubsub/remote_subscribers.h"

#include <algorithm>
#include <iterator>
#include <mutex>

#include "base/text/glob.h"

namespace torc {

static_assert(SubscribersMessage::kKinds == kChannelKinds);

void RemoteSubscribers::apply(NodeId peer, const SubscribersMessage& message) {
    const SubscribersMessage::Source& source = message.source;
    const PeerThread thread{peer, source.thread};
    const std::unique_lock guard(mutex_);
    was_used_.store(true, std::memory_order_relaxed);
    if (auto& known = sources_.try_emplace(thread, source).first->second; known != source) {
        if (known.actor == source.actor && known.link > source.link) return;
        known = source;
        dropped_.erase(thread);
        erase_counts(thread);
    }
    for (const SubscribersMessage::Entry& entry : message.entries) {
        Table& by_name = tables_[entry.kind];
        const auto named = by_name.try_emplace(std::string(entry.name)).first;
        int64_t& subscribers = named->second[thread];
        subscribers += entry.added;
        if (subscribers <= 0) named->second.erase(thread);
        if (named->second.empty()) by_name.erase(named);
    }
}

void RemoteSubscribers::drop(NodeId peer, const SubscribersMessage::Source& source) {
    const std::unique_lock guard(mutex_);
    const auto known = sources_.find({peer, source.thread});
    if (known != sources_.end() && known->second == source) dropped_.insert(known->first);
}

void RemoteSubscribers::forget_ended_runs(const std::map<NodeId, uint64_t>& actors) {
    if (const std::shared_lock guard(mutex_); dropped_.empty()) return;
    const std::unique_lock guard(mutex_);
    std::erase_if(dropped_, [&](const PeerThread& thread) {
        const auto present = actors.find(thread.first);
        if (present != actors.end() && present->second == sources_.at(thread).actor) return false;
        erase_counts(thread);
        sources_.erase(thread);
        return true;
    });
}

void RemoteSubscribers::erase_counts(PeerThread thread) {
    for (Table& by_name : tables_) {
        for (auto named = by_name.begin(); named != by_name.end();) {
            named->second.erase(thread);
            named = named->second.empty() ? by_name.erase(named) : std::next(named);
        }
    }
}

void RemoteSubscribers::set_live_peers(std::vector<NodeId> peers) {
    std::ranges::sort(peers);
    const std::unique_lock guard(mutex_);
    live_peers_ = std::move(peers);
}

size_t RemoteSubscribers::sum(const Counts& counts) const {
    size_t total = 0;
    for (const auto& [thread, subscribers] : counts)
        if (std::ranges::binary_search(live_peers_, thread.first) && !dropped_.contains(thread))
            total += static_cast<size_t>(subscribers);
    return total;
}

size_t RemoteSubscribers::count(ChannelKind kind, std::string_view name) const {
    const std::shared_lock guard(mutex_);
    const auto named = table(kind).find(name);
    return named == table(kind).end() ? 0 : sum(named->second);
}

size_t RemoteSubscribers::receivers(ChannelKind kind, std::string_view channel) const {
    if (!was_used_.load(std::memory_order_relaxed)) return 0;
    size_t total = count(kind, channel);
    if (kind != ChannelKind::channel) return total;
    const std::shared_lock guard(mutex_);
    for (const auto& [pattern, counts] : table(ChannelKind::pattern))
        if (glob_matches(pattern, channel)) total += sum(counts);
    return total;
}

std::vector<std::string> RemoteSubscribers::names(ChannelKind kind, std::string_view matching) const {
    const std::shared_lock guard(mutex_);
    std::vector<std::string> found;
    for (const auto& [name, counts] : table(kind))
        if (sum(counts) != 0 && (matching.empty() || glob_matches(matching, name))) found.push_back(name);
    return found;
}

bool RemoteSubscribers::has_subscriber(NodeId peer, ChannelKind kind, std::string_view name) const {
    const std::shared_lock guard(mutex_);
    const auto named = table(kind).find(name);
    return named != table(kind).end() && std::ranges::any_of(named->second, [&](const auto& count) {
               return count.first.first == peer && !dropped_.contains(count.first);
           });
}

bool RemoteSubscribers::may_have_subscriber(NodeId peer, ChannelKind kind, std::string_view name) const {
    const std::shared_lock guard(mutex_);
    const auto named = table(kind).find(name);
    return named != table(kind).end() && includes(named->second, peer);
}

bool RemoteSubscribers::may_have_receiver(NodeId peer, std::string_view channel) const {
    if (may_have_subscriber(peer, ChannelKind::channel, channel)) return true;
    const std::shared_lock guard(mutex_);
    return std::ranges::any_of(table(ChannelKind::pattern), [&](const auto& pattern) {
        return includes(pattern.second, peer) && glob_matches(pattern.first, channel);
    });
}

bool RemoteSubscribers::includes(const Counts& counts, NodeId peer) {
    const auto first = counts.lower_bound(PeerThread{peer, 0});
    return first != counts.end() && first->first.first == peer;
}

}  // namespace torc
