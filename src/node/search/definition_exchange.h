// Exchanges the definitions of search indexes with the other members. An exchange with a majority before a
// change, and another one after it, make every later change see it.
//
// An exchange also gives its node a lease, in which queries use the node's definitions without asking. A
// change that some member has missed therefore outwaits that member's lease. Periodic exchanges renew the
// leases.
//
// Thread rule: the worker's thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "node/local/search/index_catalog.h"
#include "node/routing/forwarder.h"

namespace torc {

class DefinitionExchange {
  public:
    static constexpr int64_t kLeaseMs = 1500;  // from the beginning of an exchange

    /// When an exchange ends. It gives up on a member after `cluster-request-timeout`.
    enum class Awaits : uint8_t {
        majority,
        all_live,
        all_leases,  // each member has answered, or its lease has ended
    };
    /// `has_majority`: this node has all that a majority had, and they have stored all that it had.
    using Done = std::function<void(bool has_majority)>;

    DefinitionExchange(PeerLayer& peers, Forwarder& forwarder, IndexCatalog& catalog)
        : peers_(peers), forwarder_(forwarder), catalog_(catalog) {}

    /// `done` is called later, and may be empty.
    void start(Awaits awaits, Done done);
    /// True while this node is sure to have every acknowledged change.
    bool has_lease() const;

    void on_timer();
    /// Only one worker of the node calls it, on its timer.
    void renew_lease();
    /// Begins an exchange if a command has changed the definitions.
    void end_turn() {
        if (__builtin_expect(catalog_.take_urgent(), 0)) start(Awaits::all_live, nullptr);
    }

  private:
    struct Round;

    void ask(const std::shared_ptr<Round>& round, NodeId peer, const std::string& updates, bool is_whole);
    void end_if_decided(Round& round);
    bool is_decided(const Round& round) const;

    PeerLayer& peers_;
    Forwarder& forwarder_;
    IndexCatalog& catalog_;
    int64_t next_periodic_ms_ = 0;
    std::vector<std::shared_ptr<Round>> awaiting_leases_;
};

}  // namespace torc
