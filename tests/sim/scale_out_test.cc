// The load of the busiest node must fall as a sharded ring grows, also under commands on several slots.
#include "tests/sim/leader_clients_fixture.h"

namespace torc {
namespace {

class ScaleOut : public LeaderClientsFixture {
  protected:
    ScaleOut() : LeaderClientsFixture({.anti_entropy_seconds = 3600, .threads = 2}, 6) {}

    /// The most data frames that any node receives during `work`.
    double frames_during(const std::function<void()>& work) {
        std::vector<uint64_t> frames(cluster_.size());
        for (unsigned machine = 0; machine < cluster_.size(); ++machine)
            frames[machine] = core(machine).counters.frames_received;
        work();
        for (unsigned machine = 0; machine < cluster_.size(); ++machine)
            frames[machine] = core(machine).counters.frames_received - frames[machine];
        return static_cast<double>(std::ranges::max(frames));
    }

    /// The commands don't overlap, so their messages share no frames. Half are transactions on two random
    /// keys.
    void run_commands() {
        std::vector<Connection> clients(cluster_.size());
        for (unsigned machine = 0; machine < cluster_.size(); ++machine) clients[machine] = connect(machine);
        for (unsigned i = 0; i < kCommands; ++i) {
            const Connection& client = clients[i / 2 % clients.size()];
            const uint64_t one = cluster_.rng.next(), other = cluster_.rng.next();
            write(client,
                  {i % 2 == 0 ? fmt::format("INCR {}", one) : fmt::format("MSETNX {} 1 {} 1", one, other)});
            run_until(kS, [&] { return !client.received->empty(); });
            ASSERT_EQ(std::exchange(*client.received, {}), ":1\r\n");
        }
    }

    /// It leaves out the frames that come on a timer, whatever the load.
    double frames_per_command() {
        constexpr int64_t kIdleSeconds = 10;
        const double idle = frames_during([this] { cluster_.run_for(kIdleSeconds * kS); }) / kIdleSeconds;
        const int64_t began_us = cluster_.events.now_us();
        const double busy = frames_during([this] { run_commands(); });
        const double seconds = static_cast<double>(cluster_.events.now_us() - began_us) / kS;
        const double result = (busy - idle * seconds) / kCommands;
        fmt::print("{} nodes: {:.2f} frames per command, and {:.0f} a second when idle\n", cluster_.size(),
                   result, idle);
        return result;
    }

    /// Starts all new machines at once, which takes less simulated time than form().
    void grow_to(unsigned nodes) {
        for (auto machine = static_cast<unsigned>(cluster_.size()); machine < nodes; ++machine) {
            cluster_.add_machine();
            cluster_.machine(machine).seeds = cluster_.machine(1).seeds;
            ASSERT_TRUE(cluster_.start(machine));
        }
        for (int i = 0; i < 600 && !cluster_.is_quiet(); ++i) cluster_.run_for(kS);
        form(nodes);
    }

    static constexpr unsigned kCommands = 4800;
};

TEST_F(ScaleOut, TheBusiestNodesMessagesFallInProportion) {
    // A larger ring forwards more of its commands, and shares its 1,024 shards less evenly.
    constexpr double kAllowance = 1.5;
    const double of_six = frames_per_command();
    for (const unsigned nodes : {12U, 24U, 48U}) {
        ASSERT_NO_FATAL_FAILURE(grow_to(nodes));
        EXPECT_LT(frames_per_command(), kAllowance * of_six * 6 / nodes);
    }
}

}  // namespace
}  // namespace torc
