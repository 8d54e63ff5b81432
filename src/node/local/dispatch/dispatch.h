// From a parsed command to its reply: look up, check, lock, fetch, run, commit. The one place where these
// meet.
//
// A command either runs to its end, or it's as if it hadn't been seen: then the connection pauses, and the
// same command is dispatched anew when what stood in the way has gone.
#pragma once

#include <cstdint>
#include <span>

#include "node/local/clients/client_core.h"
#include "node/local/clients/reply_room.h"
#include "node/local/core/worker_core.h"

namespace torc {

enum class Outcome : uint8_t {
    done,     // the reply is written (or there's none)
    again,    // not run: the connection is paused, see ClientCore::pause
    blocked,  // run, but the reply comes later
};

inline Outcome pause_for(ClientCore& client, Pause pause) {
    client.pause = pause;
    return Outcome::again;
}

inline Args words_of(const WorkerCore& worker, const Prepared& command) {
    return {worker.words.data() + command.first_word, command.word_count};
}

/// Finds the row and the key, and starts to bring the shard and the key's table into the cache.
void prepare(WorkerCore& worker, const ClientState& client, Prepared& command);
/// The same for a command that no table has, or whose row is known (internal_commands.h).
void prepare_as(WorkerCore& worker, Prepared& command, const CommandSpec& spec);
/// Prepares all commands, finds those that follow each other under one hold of a shard's lock, and prefetches their
/// buckets and the first kRecordsAhead records.
void prepare_batch(WorkerCore& worker, const ClientState& client, std::span<Prepared> batch);
/// A record is prefetched so many commands before its own runs. Prefetching all at once would stall the processor,
/// which can wait for only a few lines and page table walks at a time.
inline constexpr size_t kRecordsAhead = 4;
/// For a command of a prepared batch.
void prefetch_record(WorkerCore& worker, const ClientState& client, const Prepared& command);
/// Without pipelining, the cache misses of different connections can overlap. preview_key() notes a key that the
/// client will probably use, and prefetch_previewed() loads the buckets and records of all noted keys.
void preview_key(WorkerCore& worker, const ClientState& client, std::string_view key);
void prefetch_previewed(WorkerCore& worker);
/// For the first of several commands on one key, with the key locked and looked up: prefetches the pages that
/// they will need (commands/lookahead.h).
void prefetch_pages(WorkerCore& worker, const Prepared& first);

/// Runs one command. The worker may keep a shard locked for the next command of the batch: release_batch()
/// after the last. Between the instructions of a slow script it releases nothing: the locks are the script's.
Outcome dispatch(WorkerCore& worker, ClientCore& client, const Prepared& command);
void release_batch(WorkerCore& worker);
/// Ends a command that hasn't run with this error.
Outcome refuse_early(WorkerCore& worker, ClientCore& client, const Prepared& command, std::string_view text);
/// Runs a row and does nothing else. It may throw PageIsDamaged and KeyRefused.
void run_row_under_locks(WorkerCore& worker, ClientCore& client, const CommandSpec& spec, Args args,
                         ReplyRoom room);

// ---- nested_commands.cc

/// Runs a command that needs no data, while a script takes long on this thread. It touches neither the
/// script's locks nor its pending changes.
Outcome run_meanwhile(WorkerCore& worker, ClientCore& client, const CommandSpec& spec, Args args);
/// TORC.WITH: dispatches the command behind the prefix, at the levels that the prefix says. Without a cluster every
/// level is met by the one copy there is.
Outcome dispatch_with(WorkerCore& worker, ClientCore& client, const Prepared& command);

/// Is this thread inside an EXEC, holding the locks of its whole queue? Then nobody may wait for a shard lock
/// here.
bool inside_exec();

/// Runs a row for a command that runs others, under its locks, and counts it. `source`: as MONITOR shows
/// it; empty for the client's address.
void run_inside(WorkerCore& worker, ClientCore& client, const CommandSpec& spec, Args args,
                std::string_view source = "lua");
/// Runs a row under locks that are already held: MULTI's queue.
void run_queued(WorkerCore& worker, ClientCore& client, const QueuedCommand& queued);

}  // namespace torc
