// Keyspace events and published messages of commands that ran on a group's leader. They wait here until the
// command's entry is committed, so that no subscriber hears of a write that a failover discards.
//
// One worker holds the events of all workers, since events of one key must keep their order.
//
// Thread rule: the thread of the group driver.
#pragma once

#include <deque>
#include <map>

#include "keyspace/command_events.h"
#include "node/linearizable/groups/group_views.h"
#include "node/peers/peer_layer.h"

namespace torc {

class UncommittedEvents {
  public:
    UncommittedEvents(NodeCore& node, PeerLayer& peers, GroupViews& views)
        : node_(node), peers_(peers), views_(views) {}

    void add(const Awaited& awaited, CommandEvents command);
    /// Publishes the events of committed commands, and drops those of discarded ones. If it can't find out
    /// which, it disconnects their subscribers. Returns true if it has done anything for subscribers.
    bool release() { return __builtin_expect(!queues_.empty(), 0) && release_queues(); }

  private:
    struct Held {
        Awaited awaited;
        CommandEvents command;
        int64_t since_ms = 0;  // monotonic
    };
    enum class Fate : uint8_t { open, committed, dropped, unknown };

    bool release_queues();
    Fate fate_of(const Held& held);
    Fate fate_after_term(const Awaited& awaited);

    NodeCore& node_;
    PeerLayer& peers_;
    GroupViews& views_;
    std::map<GroupId, std::deque<Held>> queues_;  // none is empty
};

}  // namespace torc
