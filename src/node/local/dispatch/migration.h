// Takes MIGRATE out of the dispatcher's usual path, since it waits for another server. The node that received
// the command hands it to a thread (NodeCore::start_migration) and pauses only this connection.
//
// Two uses of search take the same way, because they consist of other commands: FT.DROPINDEX with DD, and the
// queries of a transaction on a sharded ring.
//
// In a transaction MIGRATE runs after the other commands (late_commands.h). A transaction whose later
// commands could notice that order is refused.
//
// Thread rule: the connection's thread, except where MigrationJob says otherwise.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "commands/keys/migrate.h"
#include "node/local/dispatch/dispatch.h"

namespace torc {

/// One client's MIGRATEs, to be run in order. Their thread owns the job until it calls finish().
struct MigrationJob {
    struct Move {
        MigrateRequest request;
        std::vector<std::string> search_words;  // of a search command, which has no `request`
        bool deletes_documents = false;
        DbId db = 0;
        std::string reply;  // encoded; a move that has one from the start isn't run
    };
    std::vector<Move> moves;
    std::string write_level;  // as TORC.WITH names it; empty for the default
    bool is_resp3 = false;
    std::shared_ptr<WakeHandle> client;
    std::atomic<bool> is_done{false};

    void finish() {
        is_done.store(true);
        client->wake();
    }
};

constexpr bool migrates(const CommandSpec& spec) {
    return (spec.flags & kMigrates) != 0;
}

/// The error of the client's MIGRATE, or of its transaction with one. Empty if it can run.
std::string refusal_of_migration(const WorkerCore& worker, const ClientState& client);
/// Parses and checks a MIGRATE or a search command that runs in this database.
MigrationJob::Move begin_move(WorkerCore& worker, ClientCore& client, const QueuedCommand& queued, DbId db);
/// Writes its reply, and counts it.
void end_move(WorkerCore& worker, ClientCore& client, const QueuedCommand& queued,
              const MigrationJob::Move& move);

/// True if the command writes a key whose writers a migration holds back (commands/keys/migrating_keys.h).
bool waits_for_migration(const WorkerCore& worker, const ClientState& client, const CommandSpec& spec,
                         Args args);

}  // namespace torc
