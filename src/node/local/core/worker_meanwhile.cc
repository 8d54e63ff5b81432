// A turn within a turn: while a script takes long, its thread serves the other clients in between, as far as
// they need no data (gates.h: may_run_meanwhile). Everything that belongs to the command under way, to its
// client and to whoever called it stays as it is: the locks, the batch, the words of the commands behind it,
// the lists being walked.
//
// On a cluster only clients are served. Whatever runs for peers or for the coordinator waits for the script's
// end: the loop holds back frames and posted work (WorkerHost::serve_meanwhile), and the worker passes its
// executors by.
#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "node/local/clients/client_core.h"
#include "node/local/core/worker_core.h"

namespace torc {

bool WorkerCore::serve_meanwhile(ClientCore& busy) {
    auto kept_words = std::exchange(words, {});
    auto kept_prepared = std::exchange(prepared, {});
    auto kept_positions = std::exchange(key_positions, {});
    auto kept_walk = std::exchange(walking, {});
    const int64_t kept_now_ms = now_ms;
    // Its replies go with the script's own.
    const bool was_dirty = busy.in_dirty;
    std::erase(dirty, &busy);
    busy.in_dirty = true;
    const Pause pause = std::exchange(busy.pause, Pause::script);
    const auto is_executor = [](const ClientCore* client) { return client->feeder != nullptr; };
    std::vector<ClientCore*> executors;
    std::ranges::copy_if(dirty, std::back_inserter(executors), is_executor);
    std::erase_if(dirty, is_executor);
    scripting = &busy;

    now_ms = node.environment.clock.wall_ms();
    const bool goes_on = host.serve_meanwhile();

    scripting = nullptr;
    dirty.insert(dirty.end(), executors.begin(), executors.end());
    busy.pause = pause;
    busy.in_dirty = was_dirty;
    if (was_dirty) dirty.push_back(&busy);
    now_ms = kept_now_ms;
    walking = std::move(kept_walk);
    key_positions = std::move(kept_positions);
    prepared = std::move(kept_prepared);
    words = std::move(kept_words);
    return goes_on;
}

/// Who waits for a shard that the script holds is told so at the second look.
void WorkerCore::wake_locked_out() {
    if (!node.running_script.takes_long()) return;
    for (ClientCore* client : clients) {
        if (client->pause != Pause::lock || client->feeder != nullptr) continue;
        client->locked_out = true;
        client->handle->wake();
    }
}

}  // namespace torc
