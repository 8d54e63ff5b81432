// A simulated cluster with linearizable keys, and connections that a test keeps open across faults.
#pragma once

#include <gmock/gmock.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "consensus/group_table.h"
#include "tests/sim/cluster_fixture.h"

namespace torc {

class LeaderClientsFixture : public SimClusterFixture {
  protected:
    /// Clients use the second thread, whose links carry no consensus messages.
    static constexpr unsigned kLane = 2;

    struct Connection {
        SimProcess* process = nullptr;
        std::shared_ptr<std::weak_ptr<SimSession>> session = std::make_shared<std::weak_ptr<SimSession>>();
        Reply received = std::make_shared<std::string>();
    };

    static SimCluster::Options all_keys_linearizable(uint64_t seed = 1) {
        SimCluster::Options options{.seed = seed, .anti_entropy_seconds = 60, .threads = 2};
        options.founder_directives = {"--cluster-linearizable", "yes"};
        return options;
    }
    explicit LeaderClientsFixture(const SimCluster::Options& options = all_keys_linearizable(),
                                  unsigned nodes = 3)
        : SimClusterFixture(options) {
        form(nodes);
    }

    /// Sets `a_` to the leader of the group, and `b_` and `c_` to other machines.
    void find_roles(GroupId group = kGroupOfAllShards) {
        const auto serves = [&](unsigned machine) {
            return cluster_.machine(machine).serves() &&
                   (*core(machine).groups)[group].lock()->leadership().is_serving;
        };
        const auto machines = static_cast<unsigned>(cluster_.size());
        ASSERT_TRUE(run_until(10 * kS, [&] {
            for (a_ = 0; a_ < machines && !serves(a_);) ++a_;
            return a_ < machines;
        }));
        b_ = (a_ + 1) % machines;
        c_ = (a_ + 2) % machines;
    }
    template <class Condition>
    bool run_until(int64_t most_us, Condition condition) {
        for (int64_t us = 0; us < most_us && !condition(); us += 5 * kMs) cluster_.run_for(5 * kMs);
        return condition();
    }

    Connection connect(unsigned machine) {
        Connection connection{cluster_.machine(machine).process.get()};
        connection.process->loop(kLane).post([connection] {
            *connection.session = connection.process->connect(
                kLane, [received = connection.received](const std::string& bytes) { *received += bytes; });
        });
        return connection;
    }
    /// Sends the commands as one pipeline.
    static void write(const Connection& connection, const std::vector<std::string>& lines) {
        std::string bytes;
        for (const std::string& line : lines) bytes += line + "\r\n";
        connection.process->loop(kLane).post(
            [connection, bytes] { connection.session->lock()->input(bytes); });
    }
    static void disconnect(const Connection& connection) {
        connection.process->loop(kLane).post(
            [connection] { connection.process->disconnect(connection.session->lock()); });
    }
    /// Waits for the first bytes, and returns all that have come a moment later.
    std::string read(const Connection& connection, int64_t most_us = 8 * kS) {
        if (run_until(most_us, [&] { return !connection.received->empty(); })) cluster_.run_for(100 * kMs);
        return std::exchange(*connection.received, {});
    }
    std::string ask(const Connection& connection, const std::vector<std::string>& lines) {
        write(connection, lines);
        return read(connection);
    }
    std::string ask(unsigned machine, const std::string& line) { return ask(connect(machine), {line}); }

    /// Lets the leader run and commit the commands of a connection to `b_`, and kills it before `b_` hears
    /// so.
    void lose_replies_and_leader(const Connection& connection, const std::vector<std::string>& lines) {
        cluster_.net.cut(a_, b_, true);
        write(connection, lines);
        cluster_.run_for(100 * kMs);
        ASSERT_EQ(*connection.received, "");
        cluster_.crash(a_);
    }
    /// Breaks the links that carry the machine's forwarded commands.
    void break_client_links(unsigned machine) {
        SimLoop& loop = cluster_.machine(machine).process->loop(kLane);
        loop.post([&loop] { loop.reset_all(); });
    }
    void isolate(unsigned machine) {
        for (unsigned other = 0; other < cluster_.size(); ++other) {
            if (other == machine) continue;
            cluster_.net.cut(machine, other, true);
            cluster_.net.cut(other, machine, true);
        }
    }
    static std::string bulk(const std::string& text) {
        return "$" + std::to_string(text.size()) + "\r\n" + text + "\r\n";
    }

    unsigned a_ = 0, b_ = 0, c_ = 0;
};

}  // namespace torc
