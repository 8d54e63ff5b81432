// One I/O thread's part of the node: what a running command needs at hand, and the connections with something
// to send.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <vector>

#include "base/random/rng.h"
#include "bus/worker_host.h"
#include "commands/args.h"
#include "keyspace/cold_fetch.h"
#include "keyspace/keyspace.h"
#include "keyspace/lock_plan.h"
#include "node/local/clients/client_thread.h"
#include "node/local/clients/paused_clients.h"
#include "node/local/core/active_expiry.h"
#include "node/local/core/cluster_hooks.h"
#include "node/local/core/node_core.h"
#include "node/local/core/savepoint.h"
#include "node/local/core/shared_frame.h"
#include "node/local/psync/change_draft.h"

namespace torc {

struct ClientCore;
struct WorkspaceRun;

/// A parsed command, looked up and hashed, but not yet checked.
struct Prepared {
    uint32_t first_word = 0;  // in WorkerCore::words
    uint32_t word_count = 0;
    /// Bytes of the input up to and with this command, and so a bound on its size. Huge if it isn't in the input.
    size_t end = SIZE_MAX / 2;
    const CommandSpec* container = nullptr;  // as found by its name; null: unknown
    const CommandSpec* spec = nullptr;       // the row that runs; null: unknown (sub)command
    bool one_key = false;                    // the usual case, planned without a LockPlan
    bool repeats_key = false;                // of the one before it
    bool has_neighbour = false;              // the next one locks the same shard: see SharedFrame
    uint8_t same_key = 0;                    // so many after it name its key; set in the first of them only
    // The rules may change while a command waits, so place_key() sets these two before each routing.
    mutable bool is_colocated = false;
    mutable KeyRef key;
};

/// The gates that were checked once for several commands of a batch (dispatch/short_path.h).
struct ShortPath {
    const ClientCore* open_for = nullptr;
    uint64_t ticks = 0;  // of the Stopwatch: the end of the last command, which counts as the start of the next
    uint64_t maxmemory_bytes = 0;
    uint64_t max_entry_bytes = 0;
    const Log* log = nullptr;  // null: it is off

    void close() { open_for = nullptr; }
};

struct WorkerCore : ClientThread {
    WorkerCore(NodeCore& node, WorkerHost& host, unsigned index, unsigned count);
    ~WorkerCore();

    NodeCore& node;
    const unsigned index;
    const unsigned count;
    Rng rng;

    // ---- this turn
    std::vector<std::string_view> words;  // of the batch being parsed
    std::vector<Prepared> prepared;
    std::vector<std::pair<DbId, KeyRef>> previewed;  // of other connections' next commands; without their bytes
    ShortPath short_path;
    int64_t deadline_time_ms = 0;  // on a cluster only (base/node_clock.h)
    int64_t possible_lag_ms = 0;   // of that time

    // ---- the running command
    WriteBatch batch;
    LockPlan plan;
    HeldLocks locks;
    SharedFrame frame{*this};
    KeyspaceCounters counters;
    bool has_no_room = false;    // over maxmemory, and nothing could be evicted
    bool out_of_memory = false;  // it may run elsewhere only (ClusterHooks::route)
    RunningCommand run;
    Savepoint savepoint{*this, run.store};
    WorkspaceRun* workspace_run = nullptr;  // set if it runs on private copies (dispatch/workspace_run.h)
    bool has_called_function = false;       // in a run that may be taken back (dispatch/script_retry.h)
    ChangeDraft effects;  // for followers
    std::vector<std::unique_ptr<StoreKeyspace>> keyspaces;  // by logical database
    std::vector<KeyPosition> key_positions;
    CommandStats::Counter& stats;

    // ---- over several turns
    std::vector<ClientCore*> clients;       // all of this thread
    std::vector<ClientCore*> waiting;       // for the log: replies held back, or no room for a write
    std::vector<ColdFetch::Pin> pins_left;  // by commands that didn't run after all
    std::vector<ClientCore*> timed;         // blocked with a deadline, or paused by CLIENT PAUSE
    PausedClients paused{node.environment.clock};  // on a cluster only
    std::atomic<bool> progress_posted{false};
    std::atomic<size_t> waiting_count{0};  // of `waiting`, and answers to peers that wait; for other threads
    bool replica_waits = false;            // somebody of `timed` WAITs for replicas
    ClientCore* scripting = nullptr;           // whose script or flush takes long: others are served in between
    uint64_t users_generation = 0;         // as of which its listeners were woken to look at their rules
    size_t quiet_check = 0;                // next of `clients` to be looked at

    // ---- for INFO, summed over the workers
    struct Traffic {
        std::atomic<uint64_t> commands{0}, input_bytes{0}, output_bytes{0}, reads{0}, writes{0};
    } traffic;
    std::atomic<uint64_t> longest_turn_ns{0};  // any thread may reset it

    ActiveExpiry expiry{*this};

    std::unique_ptr<ClusterHooks> coordinator;  // null on a single server

    void begin_turn();
    /// Sets `now_ms`, `deadline_time_ms` and `possible_lag_ms`.
    void read_clock();
    void end_turn();
    void on_timer();
    /// Replies whose changes are durable go; the rest stays in `waiting`. Also ends blocks that wait for a
    /// sync.
    void release_waiting();
    /// From inside a script that takes long: a turn for the other clients of this thread, which may do what needs no
    /// data. Whatever belongs to the running command is as it was afterwards.
    bool serve_meanwhile(ClientCore& busy);
    /// The client has just been blocked.
    void begin_block(ClientCore& client);
    /// Others have acknowledged something: ends WAITs that have got what they wait for.
    void end_replica_waits();
    /// Evicts until there's room under maxmemory. False when there isn't.
    bool make_room();
    bool is_above_maxmemory() const;
    void forget(ClientCore& client);
    void wait_for_log(ClientCore& client);
    void wait_for_time(ClientCore& client);

  private:
    int64_t bytes_to_stay() const;  // of memory: not what is about to be deleted
    void send_round();
    void finish_flush();
    void note_waiting();
    bool holds_answers() const;
    bool has_new_answers() const;
    void release_one(size_t at, Lsn durable, Lsn synced, bool failing);
    void check_deadline(ClientCore& client);
    bool has_what_it_waits_for(ClientCore& client);
    void shrink_quiet_clients();
    void wake_listeners_for_new_rules();
    void check_deadlines();
    void check_disk();
    void wake_locked_out();

    /// The list that's being walked: a client that dies meanwhile becomes null in it.
    std::vector<ClientCore*> walking;
    /// Held replies need the log up to here, and another thread was writing when this one flushed. 0: none.
    Lsn unflushed_lsn = 0;
    uint64_t times_yielded = 0;  // DiskHealth::times_yielded() at the last tick
};

}  // namespace torc
