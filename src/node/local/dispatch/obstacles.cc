#include "node/local/dispatch/obstacles.h"

#include <utility>

#include "base/check.h"
#include "node/local/clients/reply_room.h"
#include "node/local/dispatch/fetched_keys.h"
#include "node/local/dispatch/refusals.h"

namespace torc {

Outcome end_attempt(WorkerCore& worker, ClientCore& client, const Prepared& command, Obstacle obstacle) {
    RunningCommand& run = worker.run;
    TORC_CHECK(obstacle != Obstacle::none && !worker.savepoint.is_open() && !run.pages.has_changes());
    if (run.is_linearizable) worker.coordinator->cancel_entry();
    run.pages.cold.fetch = nullptr;
    const bool keeps_fetch = obstacle == Obstacle::lock || obstacle == Obstacle::disk;
    if (!keeps_fetch && !client.fetch.idle()) end_fetch(worker, client);
    worker.locks.release();

    // As in Redis, a command doesn't wait for a script that takes long.
    if (obstacle == Obstacle::lock && std::exchange(client.locked_out, false) &&
        worker.node.running_script.takes_long())
        obstacle = refuse_attempt(worker, client, command, worker.node.running_script.busy_error());
    switch (obstacle) {
        case Obstacle::none:
        case Obstacle::refused:
            return Outcome::done;
        case Obstacle::lock:
            park_client(worker, client);
            break;
        case Obstacle::disk:
            client.pause = Pause::fetch;
            client.fetch.start(run.store, worker.host, [handle = client.handle] { handle->wake(); });
            break;
        case Obstacle::damage:
            worker.coordinator->ask_others(client, command, words_of(worker, command));
            break;
        case Obstacle::route:
            client.pause = Pause::retry;
            client.handle->wake();
            break;
        case Obstacle::paused:
            TORC_CHECK(client.pause != Pause::none);
            break;
    }
    return Outcome::again;
}

Obstacle refuse_attempt(WorkerCore& worker, ClientCore& client, const Prepared& command,
                        std::string_view error) {
    const size_t mark = client.reply.position();
    refuse_command(worker, client, command, error);
    apply_reply_mode(client, mark);
    return Obstacle::refused;
}

void park_client(WorkerCore& worker, ClientCore& client) {
    const ShardId shard = worker.locks.blocked_by();
    TORC_CHECK(!worker.locks.holds(shard));
    client.pause = Pause::lock;
    client.parked_at = shard;
    // When the lock came free meanwhile, come back by way of the loop all the same: others have their turn.
    if (!client.handle->park(worker.run.store.shard_lock(shard))) client.handle->wake();
}

}  // namespace torc
