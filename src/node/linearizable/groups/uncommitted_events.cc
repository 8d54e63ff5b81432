#include "node/linearizable/groups/uncommitted_events.h"

#include <tuple>
#include <utility>

namespace torc {

/// Asks which entries of an ended term are committed, from the number `first` on, or answers that.
struct UncommittedEvents::Survivors {
    GroupId group = 0;
    Term term = {};
    uint64_t first = 0;
    bool is_answer = false;
    bool is_known = false;  // the leader's backlog reaches back to `first`
    uint64_t count = 0;

    static constexpr BusKind kKind = BusKind::backlog;
    auto fields() {
        return std::tie(group, term.epoch, term.round, term.node, first, is_answer, is_known, count);
    }
};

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

UncommittedEvents::Fate UncommittedEvents::fate_of(Held& held) {
    const Progress progress = views_.progress(held.awaited);
    if (progress == Progress::committed) return Fate::committed;
    if (progress == Progress::pending) return Fate::open;
    if (!held.awaited.has_changes) return Fate::dropped;  // the command runs again
    const Fate fate = fate_by_own_backlog(held.awaited);
    if (fate == Fate::committed || fate == Fate::dropped) return fate;
    if (held.answered != Fate::open) return held.answered;
    if (peers_.clock.now_ms() - held.since_ms > MessageRelay::kMaxKeptMs) return Fate::unknown;
    return ask_leader(held) ? held.answered : fate;
}

/// Once this copy follows the next leader, its backlog shows whether the entry has survived.
UncommittedEvents::Fate UncommittedEvents::fate_by_own_backlog(const Awaited& awaited) {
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

/// Returns false if the leader is too old to answer.
bool UncommittedEvents::ask_leader(Held& held) {
    constexpr int64_t kRepeatQuestionMs = 100;
    const NodeId leader = views_.leadership(held.awaited.group).term.node;
    if (peers_.links.versions().lacks(leader, bus_since::kMessageAcks)) return false;
    if (leader == 0 || peers_.clock.now_ms() < held.next_question_ms) return true;
    held.next_question_ms = peers_.clock.now_ms() + kRepeatQuestionMs;
    Survivors question{held.awaited.group, held.awaited.term, held.awaited.number};
    if (leader != peers_.cluster.self)
        (void)peers_.links.send(leader, question);
    else if (answer(question))
        take_answer(question);
    return true;
}

/// Turns the question into its answer. Only a serving leader can, since all entries of earlier terms that it
/// has are committed.
bool UncommittedEvents::answer(Survivors& question) {
    const SharedGroup::Locked group = views_.table()[question.group].lock();
    const Leadership leadership = group->leadership();
    if (!leadership.is_serving || leadership.term <= question.term) return false;
    question.is_answer = true;
    question.count = 0;
    question.is_known = group->read_backlog(question.first - 1, [&](const Group::Entry& entry) {
        if (entry.position.term != question.term) return false;
        ++question.count;
        return true;
    });
    return true;
}

void UncommittedEvents::take_answer(const Survivors& answer) {
    const auto queue = queues_.find(answer.group);
    if (queue == queues_.end()) return;
    for (Held& held : queue->second) {
        if (held.awaited.term != answer.term || held.awaited.number < answer.first) continue;
        const bool has_survived = held.awaited.number - answer.first < answer.count;
        held.answered = !answer.is_known ? Fate::unknown : has_survived ? Fate::committed : Fate::dropped;
    }
}

bool UncommittedEvents::takes(std::string_view body) {
    return body.size() > sizeof(int64_t) + sizeof(uint32_t);  // the longest BacklogMessage
}

bool UncommittedEvents::on_message(PeerLink& link, std::string_view body) {
    auto message = decode_fixed<Survivors>(body);
    if (!message || message->group >= kGroups || message->first == 0) return false;
    if (message->is_answer)
        take_answer(*message);
    else if (answer(*message))
        append_message(peers_.links.frame_of(link), *message);
    return true;
}

}  // namespace torc
