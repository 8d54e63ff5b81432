#include "node/replica/peer_sessions.h"

#include <utility>

namespace torc {
namespace {

constexpr size_t kMaxSessionsPerLink = 65'536;
/// Half of what resets a link. The rest is for replies too small to be paced, and for other messages.
constexpr size_t kMaxPacedBytes = size_t{32} << 20;
/// A link with no more than this unsent takes a reply of any size.
constexpr size_t kDrainedBytes = size_t{512} << 10;
/// A queue counts as moving when it has advanced at so many timer ticks in a row.
constexpr unsigned kMovingTicks = 2;

/// A reply for a link that is gone is dropped, so it needn't wait.
bool link_takes(const PeerLink* link, size_t reply_bytes) {
    if (link == nullptr) return true;
    const size_t unsent = link->socket->queued_bytes() + link->frame.size();
    return unsent <= kDrainedBytes || unsent + reply_bytes <= kMaxPacedBytes;
}

}  // namespace

BusExecutor* PeerSessions::executor_for(const PeerLink& link, uint64_t id) {
    std::unique_ptr<OfLink>& of_link = by_link_[link.number];
    if (of_link == nullptr) of_link = std::make_unique<OfLink>();
    auto& sessions = of_link->sessions;
    if (sessions.size() >= kMaxSessionsPerLink && !sessions.contains(id)) return nullptr;
    Session& session = sessions[id];
    session.used_ms = clock_.now_ms();
    if (session.executor != nullptr && session.executor->is_overloaded()) return nullptr;
    // A command that closes its connection has closed the executor's.
    if (session.executor != nullptr && session.executor->client().pause == Pause::closing)
        session.executor = nullptr;
    if (session.executor == nullptr) {
        session.executor = make_executor_();
        session.executor->pace_by(
            [this](const ClientCore& client, size_t bytes) { return has_room(client, bytes); });
    }
    // The watches of a session that was ended must not fail a later transaction.
    if (std::exchange(session.is_ending, false))
        session.executor->run(nullptr, {"unwatch"}, {}, [](std::string_view) {});
    return session.executor.get();
}

void PeerSessions::end(const PeerLink& link, uint64_t id) {
    const auto of_link = by_link_.find(link.number);
    if (of_link == by_link_.end()) return;
    auto& sessions = of_link->second->sessions;
    const auto session = sessions.find(id);
    if (session == sessions.end()) return;
    session->second.is_ending = true;
    // No elements may be popped for a client that is gone.
    if (session->second.executor->client().awaits_elements()) sessions.erase(session);
}

bool PeerSessions::is_over(const Session& session) const {
    const ClientCore& client = session.executor->client();
    if (client.pause == Pause::closing) return true;
    if (session.is_ending && client.pause == Pause::block) return true;  // a WAIT whose client is gone
    const bool is_unused = clock_.now_ms() - session.used_ms > kIdleMs && client.state->watch == nullptr;
    return (session.is_ending || is_unused) && session.executor->idle();
}

void PeerSessions::on_timer() {
    for (const auto& [link, of_link] : by_link_)
        std::erase_if(of_link->sessions, [this](const auto& entry) { return is_over(entry.second); });
}

bool PeerSessions::has_moving_backlog(int64_t due_before_ms) {
    bool found = false;
    for (const auto& [link, of_link] : by_link_) {
        for (auto& [id, session] : of_link->sessions) {
            const RequestOptions& running = session.executor->client().cluster.request;
            const bool has_moved = std::exchange(session.op_at_tick, running.source.op) != running.source.op;
            const bool has_queue = session.executor->waiting_bytes() != 0;
            session.moving_ticks = has_moved && has_queue ? session.moving_ticks + 1 : 0;
            found |= session.moving_ticks >= kMovingTicks && running.deadline_ms < due_before_ms;
            found |= session.executor->has_moving_fetch();
        }
    }
    return found;
}

bool PeerSessions::has_room(const ClientCore& client, size_t reply_bytes) {
    const LinkNumber link = client.cluster.request.source.link;
    if (link_takes(links_.find(link), reply_bytes)) return true;
    by_link_.at(link)->paced[client.handle] = reply_bytes;
    has_paced_ = true;
    return false;
}

void PeerSessions::wake_those_with_room() {
    has_paced_ = false;
    for (const auto& [number, of_link] : by_link_) {
        std::erase_if(of_link->paced, [link = links_.find(number)](const auto& waiting) {
            const bool may_go = link_takes(link, waiting.second);
            if (may_go) waiting.first->wake();
            return may_go;
        });
        has_paced_ |= !of_link->paced.empty();
    }
}

}  // namespace torc
