// Exchanges the definitions of search indexes with the other members. An exchange with a majority before a
// change, and another one after it, make every later change see it. Periodic exchanges reach the rest.
//
// Thread rule: the worker's thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "node/local/search/index_catalog.h"
#include "node/routing/forwarder.h"

namespace torc {

class DefinitionExchange {
  public:
    /// When an exchange ends. It gives up on a member after `cluster-request-timeout`.
    enum class Awaits : uint8_t { majority, all_live };
    /// `has_majority`: this node has all that a majority had, and they have stored all that it had.
    using Done = std::function<void(bool has_majority)>;

    DefinitionExchange(PeerLayer& peers, Forwarder& forwarder, IndexCatalog& catalog)
        : peers_(peers), forwarder_(forwarder), catalog_(catalog) {}

    /// `done` is called later, and may be empty.
    void start(Awaits awaits, Done done);
    /// True if an exchange of this node has reached a majority in the last five seconds.
    bool is_recent() const;

    /// Only one worker of the node calls it.
    void on_timer();
    /// Begins an exchange if a command has changed the definitions.
    void end_turn() {
        if (__builtin_expect(catalog_.take_urgent(), 0)) start(Awaits::all_live, nullptr);
    }

  private:
    struct Round;

    void ask(const std::shared_ptr<Round>& round, NodeId peer, const std::string& updates, bool is_whole);
    void end_if_decided(Round& round);

    PeerLayer& peers_;
    Forwarder& forwarder_;
    IndexCatalog& catalog_;
    int64_t next_periodic_ms_ = 0;
};

}  // namespace torc
