#include "node/linearizable/groups/uncommitted_events.h"

#include <utility>

namespace torc {

void UncommittedEvents::add(const Awaited& awaited, CommandEvents command) {
    queues_[awaited.group].push_back({awaited, std::move(command), peers_.clock.now_ms()});
}

bool UncommittedEvents::release_queues() {
    bool has_published = false;
    for (auto next = queues_.begin(); next != queues_.end();) {
        std::deque<Held>& queue = next->second;
        for (; !queue.empty(); queue.pop_front()) {
            const Fate fate = fate_of(queue.front());
            if (fate == Fate::open) break;
            if (fate == Fate::dropped) continue;
            const CommandEvents& command = queue.front().command;
            if (fate == Fate::committed) {
                node_.notifier.deliver(command);
                peers_.relay_events(command);
            } else {
                node_.notifier.for_each_channel_of(
                    command, [this](ChannelKind kind, std::string_view channel) {
                        peers_.messages.report_loss({kind == ChannelKind::shard, channel});
                    });
            }
            has_published = true;
        }
        next = queue.empty() ? queues_.erase(next) : std::next(next);
    }
    return has_published;
}

UncommittedEvents::Fate UncommittedEvents::fate_of(const Held& held) {
    const Progress progress = views_.progress(held.awaited);
    if (progress == Progress::committed) return Fate::committed;
    if (progress == Progress::pending) return Fate::open;
    const Fate fate = fate_after_term(held.awaited);
    const bool is_late = peers_.clock.now_ms() - held.since_ms > MessageRelay::kMaxKeptMs;
    return fate == Fate::open && is_late ? Fate::unknown : fate;
}

/// Once this copy follows the next leader, its backlog shows whether the entry has survived.
UncommittedEvents::Fate UncommittedEvents::fate_after_term(const Awaited& awaited) {
    if (!awaited.has_changes) return Fate::dropped;  // the command runs again
    const SharedGroup::Locked group = views_.table()[awaited.group].lock();
    const Term term = group->leadership().term;
    if (term.node == 0 || group->last().term != term || group->committed() < awaited.number)
        return Fate::open;
    bool has_survived = false;
    const bool reaches_back = group->read_backlog(awaited.number - 1, [&](const Group::Entry& entry) {
        has_survived = entry.position == Position{awaited.term, awaited.number};
        return false;
    });
    if (!reaches_back) return Fate::unknown;
    return has_survived ? Fate::committed : Fate::dropped;
}

}  // namespace torc
