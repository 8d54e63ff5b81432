// Collects what Redis replicas are sent for a command that has run: the keys that expired on the way, and
// then whatever the ReplicateFn in the command's row sends (commands/effects/replica_feed.h).
//
//   keyspace --note--> KeyNews --note_effects--> ChangeDraft --publish--> ChangeStream
#pragma once

#include <cstdint>

#include "commands/effects/replica_feed.h"
#include "keyspace/command_events.h"

namespace torc {

struct ClientCore;
struct WorkerCore;

// ---- These two return at once unless there are Redis replicas.
/// Call it after the command has run, and before its events are named.
void note_effects(WorkerCore& worker, const CommandThatRan& ran);
/// Call it after the commit, under the locks. Returns the end of the replication stream, or 0 if nothing was
/// added.
uint64_t publish_effects(WorkerCore& worker);

/// Publishes the command's keyspace events, held messages and invalidations, on this node and the others.
/// Call it after the commit, under the locks.
void publish_news(WorkerCore& worker, const ClientCore& client);

/// On a cluster: sends a command's events and messages to the nodes that want them.
void relay_to_peers(WorkerCore& worker, const CommandEvents& command);

}  // namespace torc
