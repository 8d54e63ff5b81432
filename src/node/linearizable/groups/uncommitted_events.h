// Keyspace events and published messages of commands that ran on a group's leader. They wait here until the
// command's entry is committed, so that no subscriber hears of a write that a failover discards.
//
// One worker holds the events of all workers, since events of one key must keep their order.
//
// A former leader learns from its own backlog whether an entry has survived. A state transfer empties that,
// so it also asks the new leader.
//
// Thread rule: the thread of the group driver. Any worker answers questions.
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

    /// True if the body of a `backlog` message is a question or an answer of this class.
    static bool takes(std::string_view body);
    /// Returns false if the message is malformed.
    bool on_message(PeerLink& link, std::string_view body);

  private:
    enum class Fate : uint8_t { open, committed, dropped, unknown };
    struct Held {
        Awaited awaited;
        CommandEvents command;
        int64_t since_ms = 0;  // monotonic
        int64_t next_question_ms = 0;
        Fate answered = Fate::open;
    };
    struct Survivors;

    bool release_queues();
    Fate fate_of(Held& held);
    Fate fate_by_own_backlog(const Awaited& awaited);
    bool ask_leader(Held& held);
    bool answer(Survivors& question);
    void take_answer(const Survivors& answer);

    NodeCore& node_;
    PeerLayer& peers_;
    GroupViews& views_;
    std::map<GroupId, std::deque<Held>> queues_;  // none is empty
};

}  // namespace torc
