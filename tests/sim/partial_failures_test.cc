// The matrix of partial failures: each fault, in each place, at both levels, on one, three and five nodes.
//
// While a majority of a key's replicas is healthy and connected, the clients of every node are served within
// 3 s. A node that serves nothing is not ready. No answer is wrong, and service returns after the fault.
// tests/integration/failures/partial_failures_test.py runs the same matrix on real processes.
#include <fmt/format.h>

#include <deque>
#include <set>

#include "sim/sim_connection.h"
#include "tests/sim/leader_clients_fixture.h"

namespace torc {
namespace {
namespace partial_failures_test_cc {

constexpr int64_t kLongestPauseUs = 3 * kS;
constexpr int64_t kFaultUs = 9 * kS;  // longer than it takes to declare a node down
constexpr int64_t kRecoveryUs = 6 * kS;
constexpr int64_t kStepUs = 100 * kMs;
constexpr int64_t kHourUs = 3600 * kS;
constexpr unsigned kColdKeys = 600;

enum class Fault : uint8_t {
    full_disk,
    failing_reads,
    slow_writes,
    hung_fsync,
    link_cut,
    one_way_cut,
    clock_ahead,
    clock_back
};
constexpr const char* kFaults[] = {"FullDisk", "FailingReads", "SlowWrites", "HungFsync",
                                   "LinkCut",  "OneWayCut",    "ClockAhead", "ClockBack"};
/// `first` is the coordinator or leader of the hash tag {t}, and `other` is another of its replicas.
enum class Place : uint8_t { first, other, all };
constexpr const char* kPlaces[] = {"First", "Other", "All"};

struct Case {
    Fault fault;
    Place place;
    bool is_linearizable;
    unsigned nodes;

    bool cuts_links() const { return fault == Fault::link_cut || fault == Fault::one_way_cut; }
    friend std::ostream& operator<<(std::ostream& out, const Case& c) {
        return out << kFaults[static_cast<size_t>(c.fault)] << '_' << kPlaces[static_cast<size_t>(c.place)]
                   << (c.is_linearizable ? "_Linearizable_" : "_Quorum_") << c.nodes;
    }
};

std::vector<Case> all_cases() {
    std::vector<Case> cases;
    for (size_t fault = 0; fault < std::size(kFaults); ++fault)
        for (const Place place : {Place::first, Place::other, Place::all})
            for (const bool is_linearizable : {false, true})
                for (const unsigned nodes : {1U, 3U, 5U}) {
                    const Case c{static_cast<Fault>(fault), place, is_linearizable, nodes};
                    if (nodes > 1 || (place == Place::all && !c.cuts_links())) cases.push_back(c);
                }
    return cases;
}

enum class Work : uint8_t { count, read_cold, set_anywhere };

/// A connection that repeats one kind of command, one at a time.
struct Caller {
    Work work;
    std::unique_ptr<SimConnection> connection = nullptr;
    std::string command = {};
    bool is_waiting = false;
    int64_t sent_us = 0, served_us = 0;
    int64_t longest_pause_us = 0;
    std::string late_error = {};  // of a command that was sent after the allowed pause
};

class PartialFailures : public LeaderClientsFixture, public testing::WithParamInterface<Case> {
  protected:
    PartialFailures() : LeaderClientsFixture(options_of(GetParam()), GetParam().nodes) {}

    static SimCluster::Options options_of(const Case& c) {
        SimCluster::Options options = all_keys_linearizable();
        if (!c.is_linearizable) options.founder_directives.clear();
        options.always_sync = c.fault == Fault::slow_writes || c.fault == Fault::hung_fsync;
        options.directives = {"--tables", "yes", "--enable-debug-command", "yes"};
        return options;
    }
    int64_t now_us() const { return cluster_.events.now_us(); }

    void write_cold_keys() {
        const std::string script =
            "for i = 1, ARGV[1] do redis.call('SET', '{t}'..i, 'kept', 'EX', 1800) end";
        ASSERT_EQ(ask(0, fmt::format("EVAL \"{}\" 1 {{t}} {}", script, kColdKeys)), "$-1\r\n");
        for (unsigned i = 0; i < case_.nodes; ++i) ASSERT_EQ(ask(i, "DEBUG MERGE-TABLES"), "+OK\r\n");
    }

    /// Lists the machines that hold the hash tag {t}, with its coordinator or leader first.
    void find_replicas() {
        const auto topology = core(0).topology();
        for (const NodeId id : topology->ring->owners(shard_of(key_slot("t"))))
            for (unsigned i = 0; i < case_.nodes; ++i)
                if (cluster_.machine(i).id == id) replicas_.push_back(i);
        if (!case_.is_linearizable) return;
        find_roles();
        std::ranges::partition(replicas_, [this](unsigned machine) { return machine == a_; });
    }

    void connect_callers() {
        for (unsigned machine = 0; machine < case_.nodes; ++machine)
            for (const Work work : {Work::count, Work::read_cold, Work::set_anywhere}) {
                Caller& caller = callers_.emplace_back(Caller{.work = work});
                caller.connection = std::make_unique<SimConnection>(
                    cluster_, machine, kLane,
                    [this, &caller](const std::string& reply) { receive(caller, reply); });
            }
    }

    void set_links_cut(bool is_cut) {
        const auto cut = [&](unsigned from, unsigned to) {
            cluster_.net.cut(from, to, is_cut);
            if (case_.fault == Fault::link_cut) cluster_.net.cut(to, from, is_cut);
        };
        if (case_.place != Place::all)
            return cut(replicas_[case_.place == Place::first ? 0 : 2], replicas_[1]);
        for (unsigned from = 0; from < case_.nodes; ++from)
            for (unsigned to = 0; to < from; ++to) cut(from, to);
    }

    void set_faulty(SimMachine& machine, bool is_faulty) {
        SimDisk& disk = *machine.disk;
        switch (case_.fault) {
            case Fault::full_disk:
                return disk.set_capacity(is_faulty ? disk.used_bytes() : UINT64_MAX);
            case Fault::failing_reads:
                return is_faulty ? disk.fail_read_at(disk.read_operations() + 1, ErrorKind::io, true)
                                 : disk.clear_faults();
            case Fault::slow_writes:
                machine.disk_delay_us = is_faulty ? 20 * kMs : 100;
                return;
            case Fault::hung_fsync:
                machine.process->set_sync_hangs(is_faulty);
                return;
            default:
                return cluster_.jump_clock(
                    machine.index, is_faulty == (case_.fault == Fault::clock_ahead) ? kHourUs : -kHourUs);
        }
    }

    void set_fault(bool is_on) {
        if (case_.cuts_links()) return set_links_cut(is_on);
        for (unsigned i = 0; i < case_.nodes; ++i)
            if (case_.place == Place::all || i == replicas_[case_.place == Place::first ? 0 : 1])
                set_faulty(cluster_.machine(i), is_on);
    }

    bool is_served_during_fault(Work work) const {
        if (case_.place != Place::all) return true;
        if (case_.fault == Fault::full_disk) return work == Work::read_cold;
        return case_.fault == Fault::slow_writes || case_.fault == Fault::clock_ahead ||
               case_.fault == Fault::clock_back;
    }

    void send_next(Caller& caller) {
        caller.command = caller.work == Work::count ? "INCR {t}counter"
                         : caller.work == Work::read_cold
                             ? fmt::format("GET {{t}}{}", 1 + reads_++ % kColdKeys)
                             : fmt::format("SET key{} 1", sets_++);
        increments_ += caller.work == Work::count;
        caller.is_waiting = true;
        caller.sent_us = now_us();
        caller.connection->send(caller.command + "\r\n");
    }

    void receive(Caller& caller, const std::string& reply) {
        caller.is_waiting = false;
        if (reply.starts_with('-')) {
            if (caller.sent_us > phase_began_us_ + kLongestPauseUs) caller.late_error = reply;
            return;
        }
        caller.served_us = now_us();
        if (caller.work == Work::count) {
            EXPECT_TRUE(numbers_.insert(reply).second) << "two clients got " << reply;
        } else if (caller.work == Work::set_anywhere) {
            acknowledged_keys_.push_back(caller.command.substr(4, caller.command.size() - 6));
        } else {
            // When all clocks are an hour ahead, the keys may rightly expire.
            const bool may_expire = case_.fault == Fault::clock_ahead && case_.place == Place::all;
            wrong_reads_ += reply != "$4\r\nkept\r\n" && !(may_expire && reply == "$-1\r\n");
        }
    }

    void run_phase(int64_t us) {
        phase_began_us_ = now_us();
        for (Caller& caller : callers_) {
            caller.served_us = now_us();
            caller.longest_pause_us = 0;
            caller.late_error.clear();
        }
        while (now_us() < phase_began_us_ + us) {
            for (Caller& caller : callers_) {
                caller.longest_pause_us = std::max(caller.longest_pause_us, now_us() - caller.served_us);
                if (!caller.is_waiting) send_next(caller);
            }
            cluster_.run_for(kStepUs);
        }
    }

    static void expect_served(const Caller& caller, const char* when) {
        SCOPED_TRACE(
            fmt::format("{}: {} through machine {}", when, caller.command, caller.connection->machine()));
        EXPECT_LE(caller.longest_pause_us, kLongestPauseUs);
        EXPECT_EQ(caller.late_error, "");
    }

    std::string why_not_ready(unsigned machine) {
        return cluster_.machine(machine).process->node().why_not_ready();
    }

    void expect_ready_nodes_to_serve() {
        for (unsigned i = 0; i < case_.nodes; ++i) {
            const bool serves = std::ranges::any_of(callers_, [&](const Caller& caller) {
                return caller.connection->machine() == i && caller.served_us > now_us() - kLongestPauseUs;
            });
            EXPECT_TRUE(serves || !why_not_ready(i).empty())
                << "machine " << i << " is ready and serves nothing";
        }
    }

    void expect_all_writes() {
        const size_t count = std::stoul(ask(0, "INCRBY {t}counter 0").substr(1));
        EXPECT_GE(count, numbers_.size());
        EXPECT_LE(count, increments_);
        EXPECT_EQ(ask(0, fmt::format("EXISTS {}", fmt::join(acknowledged_keys_, " "))),
                  fmt::format(":{}\r\n", acknowledged_keys_.size()));
    }

    void expect_a_lock_to_expire() {
        EXPECT_EQ(ask(0, "SET {t}lock 1 NX PX 500"), "+OK\r\n");
        EXPECT_EQ(ask(case_.nodes - 1, "SET {t}lock 2 NX PX 500"), "$-1\r\n");
        cluster_.run_for(kS);
        EXPECT_EQ(ask(0, "EXISTS {t}lock"), ":0\r\n");
    }

    const Case case_ = GetParam();
    std::vector<unsigned> replicas_;
    std::deque<Caller> callers_;
    int64_t phase_began_us_ = 0;
    size_t increments_ = 0, reads_ = 0, sets_ = 0, wrong_reads_ = 0;
    std::set<std::string> numbers_;
    std::vector<std::string> acknowledged_keys_;
};

TEST_P(PartialFailures, AreSurvived) {
    ASSERT_NO_FATAL_FAILURE(write_cold_keys());
    ASSERT_NO_FATAL_FAILURE(find_replicas());
    connect_callers();
    run_phase(5 * kStepUs);

    set_fault(true);
    run_phase(kFaultUs);
    for (const Caller& caller : callers_)
        if (is_served_during_fault(caller.work)) expect_served(caller, "during the fault");
    expect_ready_nodes_to_serve();

    set_fault(false);
    // A cluster that had no healthy majority gets time to reconnect and catch up.
    if (!is_served_during_fault(Work::count)) run_phase(kRecoveryUs);
    run_phase(kRecoveryUs);
    for (const Caller& caller : callers_) expect_served(caller, "after the fault");
    for (unsigned i = 0; i < case_.nodes; ++i) EXPECT_EQ(why_not_ready(i), "") << "machine " << i;
    EXPECT_EQ(wrong_reads_, 0U);
    expect_all_writes();
    expect_a_lock_to_expire();
}

INSTANTIATE_TEST_SUITE_P(Matrix, PartialFailures, testing::ValuesIn(all_cases()),
                         testing::PrintToStringParamName());

}  // namespace partial_failures_test_cc
}  // namespace
}  // namespace torc
