// What becomes of the records that a command's fetch has read (cold_fetch.h), before it runs: they go into
// RAM, or turn out to be damaged (invariant 11).
//
// On the worker's thread, under the command's locks.
#pragma once

#include <cstdint>
#include <string_view>

#include "keyspace/key_refused.h"
#include "node/local/clients/client_core.h"
#include "node/local/core/worker_core.h"

namespace torc {

inline constexpr std::string_view kDamagedPage =
    "CORRUPT a part of the stored value is damaged; see `torc check`";

enum class Fetched : uint8_t {
    ready,
    refused,  // the error is written
    damaged,  // a key of it, here: the other replicas are to be asked (ClusterHooks::ask_others())
    paused,   // a read has failed, and the client waits for another replica (disk_faults.h)
};
/// Puts what the last round read into RAM, pinned.
Fetched install_fetched(WorkerCore& worker, ClientCore& client, const Prepared& command);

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

/// The command has met a damaged page while it ran, such as one that recovery couldn't rebuild. Returns true if it
/// can run again once its keys have been fetched from the other replicas.
bool may_wait_for_sound_pages(WorkerCore& worker, const ClientCore& client, const CommandSpec& spec);
/// Replies so. On a cluster the copies of the running command's keys are checked then.
void refuse_for_damaged_page(WorkerCore& worker, ClientCore& client);
/// Replies with the error, and has a damaged key repaired.
void refuse_key(WorkerCore& worker, ClientCore& client, const KeyRefused& refused);

/// The command has met pages of a large value that are only on disk, and nothing has changed: it runs again when
/// they're here. False when they would need more memory than there may be.
bool want_pages(WorkerCore& worker, ClientCore& client);

}  // namespace torc
