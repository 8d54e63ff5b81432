// Takes MIGRATE out of the dispatcher's usual path, since it waits for another server. The node that received
// the command hands it to a thread (NodeCore::start_migration) and pauses only this connection.
//
// A transaction can't wait while it holds its locks. So EXEC runs without its MIGRATEs, these run as soon as
// it has committed, and their replies take their places in EXEC's. A transaction whose later commands could
// notice that order is refused.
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
        DbId db = 0;
        std::string reply;  // encoded; a move that has one from the start isn't run
    };
    std::vector<Move> moves;
    std::string write_level;  // as TORC.WITH names it; empty for the default
    std::shared_ptr<WakeHandle> client;
    std::atomic<bool> is_done{false};

    void finish() {
        is_done.store(true);
        client->wake();
    }
};

/// True for MIGRATE, and for an EXEC that would run one.
bool has_migration(const ClientCore& client, const CommandSpec& spec);
/// For such a command that has passed the gates.
Outcome begin_migration(WorkerCore& worker, ClientCore& client, const Prepared& command);
/// Takes the place of the command while ClientCore::migration is set. Replies once the job is done.
Outcome resume_migration(WorkerCore& worker, ClientCore& client);

/// True if the command writes a key whose writers a migration holds back (commands/keys/migrating_keys.h).
bool waits_for_migration(const WorkerCore& worker, const ClientState& client, const CommandSpec& spec,
                         Args args);

}  // namespace torc
