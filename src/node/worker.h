// What one I/O thread brings along: its write batch, its idea of the time, and the clients with output in
// this loop turn. Created by the server, one per thread, and used only on it (except post()).
//
// A loop turn: begin_turn(); any number of Client::on_input()/resume(); end_turn(). end_turn() flushes the
// log once for all and lets every client's replies go whose changes are written (or synced under `appendfsync
// always`); the others follow when the log says so (the node posts to this worker).
#pragma once

#include <cstdint>
#include <memory>

#include "bus/worker_host.h"

namespace torc {

class BusUser;
class Node;
struct WorkerCore;

class Worker {
  public:
    Worker(Node& node, WorkerHost& host, unsigned index, unsigned workers);
    ~Worker();

    void begin_turn();
    void end_turn();
    /// Tells how long the loop's last turn took, with the sending of its replies. INFO shows the longest.
    void note_turn(uint64_t duration_ns);
    /// Before the loop sleeps and after it woke, so that others needn't wait for this thread to free memory.
    void going_idle();
    void back_from_idle();
    /// About 10 times a second (config hz): expiry of this worker's share of the shards, eviction, block
    /// deadlines, idle clients, pauses. In a turn of its own.
    void on_timer();

    /// Who gets the data links of this loop. Only with a cluster.
    BusUser& bus_user();

    WorkerCore& core();

  private:
    struct Impl;
    std::unique_ptr<Impl> impl_;
};

}  // namespace torc
