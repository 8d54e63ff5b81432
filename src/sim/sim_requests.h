// Sends single commands to random machines of a simulated cluster, each on a new connection. No command waits
// for another, so the load continues on both sides of a partition and reaches frozen nodes too.
//
// Thread rule: the simulator's.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "base/random/rng.h"
#include "base/types.h"
#include "resp/reply_tree.h"
#include "sim/sim_connection.h"
#include "sim/sim_period.h"
#include "sim/sim_units.h"
#include "verify/key_history.h"

namespace torc {

/// A command that has ended, and what its client was told.
struct SimRequest {
    std::string command;  // in the inline protocol
    unsigned machine = 0;
    SimPeriod period = {};
    verify::Effect effect = verify::Effect::unknown;
    ReplyTree reply = {};  // an error stands in for a reply that didn't come

    bool is_acknowledged() const { return effect == verify::Effect::applied; }
    bool is_refused() const { return effect == verify::Effect::not_applied; }
    bool is_in_doubt() const { return effect == verify::Effect::unknown; }
    /// Returns the reply's text, "nil", or the texts of an array's elements with spaces between them.
    std::string answer() const;
    bool was_answered(std::string_view text) const { return is_acknowledged() && answer() == text; }
};

/// Returns one line for people.
std::string describe(const SimRequest& request);

class SimRequests {
  public:
    using Handler = std::function<void(const SimRequest&)>;

    /// A command without a reply is in doubt after this time.
    static constexpr int64_t kTimeoutUs = 5 * kSecond;

    SimRequests(SimCluster& cluster, uint64_t seed) : cluster_(cluster), rng_(seed) {}

    /// Calls `done` once. The command counts as refused if no machine runs, or if its SELECT fails.
    void send(DbId db, std::string command, Handler done);
    /// Sends the command at a random moment of the period, unless cancel_planned() is called before that.
    void plan(SimPeriod when, DbId db, std::string command, Handler done);
    /// Drops all commands that plan() hasn't sent yet, and those of its later calls.
    void cancel_planned() { is_planning_ = false; }
    bool is_idle() const { return open_.empty(); }

  private:
    struct Open {
        SimRequest request;
        Handler done;
        std::unique_ptr<SimConnection> connection;
        std::string received;
        bool is_selecting = false;
    };

    void receive(uint64_t id, const std::string& bytes);
    void finish(uint64_t id, ReplyTree reply);

    SimCluster& cluster_;
    Rng rng_;
    std::map<uint64_t, Open> open_;
    uint64_t last_id_ = 0;
    bool is_planning_ = true;
};

}  // namespace torc
