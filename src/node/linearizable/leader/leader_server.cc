#include "node/linearizable/leader/leader_server.h"

#include "base/scratch.h"

namespace torc {

LeaderServer::LeaderServer(WorkerCore& worker, PeerLayer& peers, LeaderDirectory& leaders, LeaderLinks& links,
                           const MakeExecutor& make_executor)
    : shared_{
          worker, peers, leaders, links, ExecutorPool(make_executor), ReceiptIndex(leaders.views().table())} {
}

bool LeaderServer::on_request(LinkNumber link, std::string_view message) {
    const auto request = decode_leader_request(message);
    if (!request) return false;
    if (request->type == RequestType::begin) {
        begin(link, *request);
        return true;
    }
    const auto session = sessions_.find({link, request->attempt});
    if (session == sessions_.end()) return true;  // the origin is told, or knows, that the attempt is over
    if (request->type == RequestType::cancel) {
        sessions_.erase(session);
        return true;
    }
    if (request->type == RequestType::command && link != kLoopbackLink)
        ClusterCounters::add(shared_.peers.cluster.counters.forwards_served);
    return session->second->take(*request, message);
}

void LeaderServer::begin(LinkNumber link, const LeaderRequest& request) {
    const AttemptBegin& attempt = request.begin;
    if (link != kLoopbackLink) {
        NewestLink& newest =
            newest_links_[{attempt.stream.actor, attempt.stream.serial >> StreamName::kThreadShift}];
        if (attempt.link < newest.at_origin) return;
        if (newest.here != link && newest.here != kLoopbackLink) on_link_down(newest.here);
        newest = {attempt.link, link};
    }
    // A node that is loading leads no group, and may not look at any.
    if (shared_.peers.local.is_loading()) {
        if (std::string* const frame = shared_.links.frame_of(link))
            append_message(*frame, LeaderReply{ReplyType::ended, request.attempt});
        return;
    }
    sessions_[{link, request.attempt}] =
        std::make_unique<LeaderSession>(shared_, link, request.attempt, attempt);
}

void LeaderServer::on_link_down(LinkNumber link) {
    boost::unordered::erase_if(sessions_, [link](const auto& entry) { return entry.first.first == link; });
}

void LeaderServer::poll() {
    polled_.swap(shared_.active);
    shared_.needs_poll = false;
    for (LeaderSession* const session : polled_) {
        const LeaderSession::State state = session->advance();
        if (state == LeaderSession::State::active) shared_.active.push_back(session);
        if (state == LeaderSession::State::over) sessions_.erase({session->link(), session->attempt()});
    }
    polled_.clear();
}

void LeaderServer::on_timer() {
    for (const auto& [key, session] : sessions_)
        if (session->has_term_ended()) session->activate();
    shared_.receipts.on_timer();
    if (!shared_.body.commands.empty())
        release_if_large(shared_.body.commands.front(), shared_.body.commands);
}

void LeaderServer::stop() {
    sessions_.clear();
    shared_.executors.clear();
}

}  // namespace torc
