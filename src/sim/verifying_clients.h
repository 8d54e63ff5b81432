// Runs the clients of src/verify against a simulated cluster.
//
// Faults begin and end at ticks. Half of the requests are sent just before a tick, so that most faults find
// requests in flight although the load is light. Every second client is impatient: it gives up after a short
// wait and reconnects, even to a frozen node. Half of those only read, and change nodes often. They keep
// asking a leader that has been deposed.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>
#include <vector>

#include "base/random/rng.h"
#include "sim/sim_cluster.h"
#include "sim/sim_connection.h"
#include "sim/sim_units.h"
#include "verify/verify_client.h"

namespace torc {

/// Ticks are the multiples of this time.
inline constexpr int64_t kFaultTickUs = 100 * kMs;

class VerifyingClients {
  public:
    /// The errors of operations without a reply.
    static constexpr std::string_view kConnectionLost = "connection lost", kGaveUp = "gave up early",
                                      kTimeout = "timeout";

    /// Is called for each operation when it ends. The operation's node is the index of a machine.
    using Listener = std::function<void(const verify::RecordedOperation&)>;

    VerifyingClients(SimCluster& cluster, verify::KeyRotation& rotation, uint64_t seed, Listener listener);

    void start(unsigned clients);
    /// Call this at each tick. It ends the waits for dead or silent nodes.
    void tick();
    /// While they are paused, clients only finish what they have begun.
    void set_paused(bool is_paused) { is_paused_ = is_paused; }
    /// From now on clients send their requests without thinking.
    void hurry() { is_hurrying_ = true; }
    /// Ends all connections. The outcome of the operations in flight is unknown.
    void disconnect_all();
    bool are_idle() const;

  private:
    struct Caller {
        Caller(verify::KeyRotation& rotation, unsigned index)
            : number(index), client(rotation, index, only_reads()) {}
        bool is_impatient() const { return number % 2 == 1; }
        bool only_reads() const { return number % 4 == 3; }

        const unsigned number;
        verify::VerifyClient client;
        std::unique_ptr<SimConnection> connection;
        uint64_t pipelines_left = 0;  // before it turns to another node
        int64_t deadline_us = 0;
    };

    void think(Caller& caller);
    void send_next(Caller& caller);
    void connect(Caller& caller);
    void disconnect(Caller& caller, std::string_view why);
    void receive(Caller& caller, const std::string& bytes);

    SimCluster& cluster_;
    verify::KeyRotation& rotation_;
    Rng rng_;
    const Listener listener_;
    std::vector<std::unique_ptr<Caller>> callers_;
    bool is_paused_ = false, is_hurrying_ = false;
};

}  // namespace torc
