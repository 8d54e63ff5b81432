// Serves the requests that origins send to this node as a leader. It keeps a LeaderSession for each attempt,
// until the origin ends the attempt, its link breaks, or its term ends.
//
// One thread of an origin always reaches the same worker here. Once that thread has used a newer link, the
// sessions of its older link are gone and no new one begins. So a delayed command never runs after a later
// attempt has looked for its receipt.
//
// Thread rule: the worker's thread, and never from within a command.
#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
#include <cstdint>
#include <map>
#include <memory>
#include <string_view>
#include <utility>

#include "node/linearizable/leader/leader_session.h"

namespace torc {

class LeaderServer {
  public:
    LeaderServer(WorkerCore& worker, PeerLayer& peers, LeaderDirectory& leaders, LeaderLinks& links,
                 const MakeExecutor& make_executor);

    /// Returns false if the message is malformed.
    bool on_request(LinkNumber link, std::string_view message);
    void on_link_down(LinkNumber link);
    /// Advances the sessions that wait for their groups.
    void poll();
    void on_timer();
    /// Ends all sessions and executors.
    void stop();

    bool has_active_sessions() const { return !shared_.active.empty(); }
    /// True if poll() has work to do although no group has made progress.
    bool needs_poll() const { return shared_.needs_poll; }

  private:
    using SessionKey = std::pair<LinkNumber, uint64_t>;  // with the attempt
    using OriginThread = std::pair<uint64_t, uint64_t>;  // an actor, and the number of its thread
    struct NewestLink {
        uint64_t at_origin = 0;
        LinkNumber here = kLoopbackLink;
    };

    void begin(LinkNumber link, const LeaderRequest& request);

    LeaderSession::Shared shared_;
    boost::unordered_flat_map<SessionKey, std::unique_ptr<LeaderSession>> sessions_;
    std::map<OriginThread, NewestLink> newest_links_;  // grows by one entry per thread when a peer restarts
    std::vector<LeaderSession*> polled_;               // scratch
};

}  // namespace torc
