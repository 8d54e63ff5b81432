// Collects what Redis replicas are sent for a command that has run: the keys that expired on the way, and
// then whatever the ReplicateFn in the command's row sends (commands/effects/replica_feed.h).
//
//   keyspace --note--> KeyNews --add_effects--> ChangeDraft --publish--> ChangeStream
#pragma once

#include <cstdint>
#include <vector>

#include "commands/effects/replica_feed.h"
#include "node/local/psync/change_draft.h"

namespace torc {

class FollowerTable;
struct KeyEvent;
struct KeyNews;
struct NodeCore;
struct WorkerCore;

/// Takes the changes that aren't settled yet. Pages of what it has to look at are in RAM, or are read at once
/// (PageOverlay::Cold).
void add_effects(const CommandThatRan& ran, const KeyNews& news, const FollowerTable& replicas,
                 ChangeDraft& draft);
/// What has expired on the way of a command that failed.
void add_expired(const KeyNews& news, ChangeDraft& draft);

// ---- while somebody follows; else a look at a number
/// The command has run, and its changes have no events yet.
void note_effects(WorkerCore& worker, const CommandThatRan& ran);
/// After the commit, with the locks still held. Returns the end of the followers' stream; 0: there was
/// nothing.
uint64_t publish_effects(WorkerCore& worker);

/// Sends keyspace events to the other nodes. One worker sends them all, so that those of a key stay in order.
void relay_events(NodeCore& node, const std::vector<KeyEvent>& events);

}  // namespace torc
