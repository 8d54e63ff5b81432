// What becomes of the records that a command's fetch has read (cold_fetch.h), before it runs: they go into
// RAM, or turn out to be damaged (invariant 11).
//
// On the worker's thread, under the command's locks.
#pragma once

#include <string_view>

#include "keyspace/key_refused.h"
#include "node/local/dispatch/accounting.h"
#include "node/local/dispatch/obstacles.h"

namespace torc {

inline constexpr std::string_view kDamagedPage =
    "CORRUPT a part of the stored value is damaged; see `torc check`";

/// Puts what the last round read into RAM, pinned. A command that gets an error for it is counted with
/// `timing`.
Obstacle take_fetched(WorkerCore& worker, ClientCore& client, const Prepared& command, Timing timing);

/// Prepares a command that looks at keys which it doesn't name, such as SCAN or a script.
void begin_walk(WorkerCore& worker, ClientCore& client, const CommandSpec& spec);
/// A walk that lacked a lock or names on disk runs again, so its reply from `mark` on is taken back.
Obstacle end_walk(WorkerCore& worker, ClientCore& client, size_t mark);

/// The command must wait for the disk. Adds the keys of the commands that were parsed behind it to that
/// round.
void want_later_keys(WorkerCore& worker, ClientCore& client, const Prepared& command);

/// Returns true if the command must wait for the keys in tables to be counted.
bool want_exact_counts(WorkerCore& worker, ClientCore& client, const CommandSpec& spec);

/// The command has run, or won't: eviction may have what was fetched for it.
void end_fetch(WorkerCore& worker, ClientCore& client);
/// The same without the locks, for a command that was refused or sent elsewhere after its read: the timer
/// unpins.
void abandon_fetch(WorkerCore& worker, ClientCore& client);

/// These two roll back a command that a page has interrupted, and its reply from `mark` on. The command runs
/// again once the page has been fetched, or repaired from the other replicas. If that isn't possible, they
/// write the error and return Obstacle::none.
Obstacle meet_cold_page(WorkerCore& worker, ClientCore& client, size_t mark);
Obstacle meet_damaged_page(WorkerCore& worker, ClientCore& client, const CommandSpec& spec, size_t mark);
/// Replies that a page is damaged. On a cluster the copies of the running command's keys are checked then.
void refuse_for_damaged_page(WorkerCore& worker, ClientCore& client);
/// Replies with the error, and has a damaged key repaired.
void refuse_key(WorkerCore& worker, ClientCore& client, const KeyRefused& refused);

}  // namespace torc
