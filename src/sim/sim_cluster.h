// A cluster of simulated machines in one thread: real nodes, a network, disks and clocks that fail on demand,
// and the one timeline that all of it runs on.
//
// What happens to a machine: its process dies and starts again (crash), it loses its power (what wasn't
// synced may be gone), it stands still (SIGSTOP), its disk is slow, its clock drifts and jumps, its disk is
// replaced by an empty one or by an older copy of itself.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/random/rng.h"
#include "sim/sim_period.h"
#include "sim/sim_process.h"

namespace torc {

class SimMachine {
  public:
    unsigned index = 0;
    SimClock clock;
    std::unique_ptr<SimDisk> disk;
    std::unique_ptr<SimProcess> process;
    std::vector<std::string> seeds;  // bus addresses
    std::string replaces;            // a node's name
    unsigned datacenter = 0;
    std::string data = "/data";  // its directory
    int64_t disk_delay_us = 100;
    double rate = 1.0;      // of its clock
    int64_t synced_us = 0;  // the timeline, as its clock last heard
    double rest_us = 0;
    bool frozen = false;
    bool gone = false;  // for good: drained, or its disk is lost
    bool has_flipped_bit = false;
    int64_t frozen_since_us = 0;
    std::vector<std::function<void()>> postponed;  // till it's thawed
    NodeId id = 0;

    bool serves() const { return process != nullptr && !frozen; }
};

class SimCluster {
  public:
    struct Options {
        uint64_t seed = 1;
        bool always_sync = false;         // appendfsync
        int64_t horizon_seconds = 86400;  // of tombstones
        bool verbose = false;
        unsigned datacenters = 1;
        bool sloppy_quorum = true;  // the server's default; false: `no`
        bool evicts = false;        // what expires, when there's a maxmemory
        bool fewer_copies = false;  // of counters and of what is written once: two for each datacenter
        unsigned anti_entropy_seconds = 4;
        /// That run commands, of each node. With several, links are dialled again as slowly as by the server.
        unsigned threads = 1;
        bool one_coordinator = false;  // of a ring in which every node holds everything
        bool early_reaping = false;    // `yes` instead of the default
        bool reaps_eagerly = false;    // the default purges early however few tombstones there are
        /// Each start of a node decides anew whether it keeps even small collections in pages.
        bool varies_paging = true;
        /// is_quiet() also requires healthy consensus groups (sim/group_health.h).
        bool waits_for_groups = false;
        /// Further directives for all machines, and for the machine that founds the cluster.
        std::vector<std::string> directives = {}, founder_directives = {};
        size_t piece_bytes = PieceStream::kPieceBytes;
        /// True: a new ring is provisional, as on real servers. False: it begins as `undecided`.
        bool is_provisional = false;
    };
    explicit SimCluster(const Options& options);
    ~SimCluster();

    SimEvents events;
    SimNet net;
    Rng rng;

    // ---- machines
    /// A new machine with an empty disk. The first founds the cluster, the others ask it to be let in.
    unsigned add_machine();
    size_t size() const { return machines_.size(); }
    SimMachine& machine(unsigned index) { return *machines_[index]; }
    Result<void> start(unsigned index);
    /// Adds and starts the first machines, up to one that fails. The first is the seed of the others.
    Result<void> start_first(unsigned count);
    /// A planned stop. The process ends by itself, when it has handed its shards over.
    void stop(unsigned index);

    // ---- faults
    void kill(unsigned index, bool loses_power);
    void crash(unsigned index) { kill(index, false); }
    void power_loss(unsigned index) { kill(index, true); }
    void freeze(unsigned index);
    /// `unnoticed`: its monotonic clock stood still with it, as in a guest that its hypervisor paused.
    void thaw(unsigned index, bool unnoticed = false);
    void jump_clock(unsigned index, int64_t us);

    void run_for(int64_t us) { events.run_until(events.now_us() + us); }
    /// All that run are alive to each other, of one epoch, without a move, settled.
    bool is_quiet(std::string* why = nullptr);
    void say(const std::string& text);

    std::vector<std::string> log;
    std::vector<SimPeriod> unnoticed_pauses;  // in the order of their ends

  private:
    void run_on(SimMachine& machine, std::function<void()> what);
    void sync_clock(SimMachine& machine);

    const Options options_;
    std::vector<std::unique_ptr<SimMachine>> machines_;
};

}  // namespace torc
