// Runs the commands that waited for the keys which a write has just given elements. See key_waits.h.
#pragma once

#include <memory>

#include "commands/args.h"
#include "commands/client_state.h"
#include "node/local/clients/key_waits.h"

namespace torc {

struct ClientCore;
struct CommandSpec;
struct KeyWait;
struct WorkerCore;

/// The client's command found nothing and waits from now on. Its keys' locks are held.
void begin_key_wait(WorkerCore& worker, ClientCore& client, const CommandSpec& spec, Args args);

/// On a cluster, after a command that still holds its locks: calls the waiters of the keys that it has noted,
/// and reserves their keys. If the command was called itself, its own reservation ends.
void call_under_locks(WorkerCore& worker, ClientCore& client, const CommandSpec& spec);

/// Serves the waiters of the keys that the last command has noted. Releases the worker's locks.
void serve_waits(WorkerCore& worker);
/// Serves those waiters in a later loop iteration.
void serve_waits_later(WorkerCore& worker);

/// Serves the waiters of this wait's keys, when its retry is due.
void call_next(WorkerCore& worker, const KeyWait& wait);
/// For a wait that was called and won't run here. A later loop iteration calls the next waiters, which take
/// over its reservation.
void pass_call_on(WorkerCore& worker, std::shared_ptr<KeyWait> wait);

/// The client stands for a connection of another node, which is being told that its `called_wait` may find
/// elements. That node may be frozen or cut off, so the call gets a deadline.
void begin_remote_call(WorkerCore& worker, ClientCore& client);
/// On the timer, for a client with a `called_wait`. After the deadline it calls the other waiters.
void check_remote_call(WorkerCore& worker, ClientCore& client);

ValueType awaited_type(const CommandSpec& spec);
/// A group's reader gets an error when its stream is deleted. Other waiters wait for the next value.
bool reads_in_group(const CommandSpec& spec);
/// The queue in which a command waits that has just set `block`.
KeyWait::Queue queue_of_wait(const CommandSpec& spec, Args args, Block& block);

}  // namespace torc
