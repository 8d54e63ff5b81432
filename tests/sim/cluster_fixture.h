// A simulated cluster whose clients are played by the test.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "base/io/log.h"
#include "cluster/wire/slots.h"
#include "keyspace/cluster_state/cluster_core.h"
#include "sim/sim_cluster.h"
#include "sim/sim_units.h"

namespace torc {

inline constexpr int64_t kS = kSecond;

class SimClusterFixture : public testing::Test {
  protected:
    using Reply = std::shared_ptr<std::string>;

    explicit SimClusterFixture(const SimCluster::Options& options) : cluster_(options) {
        set_log_level(LogLevel::nothing);
    }
    ~SimClusterFixture() override { set_log_level(LogLevel::notice); }

    /// From their next new link on, the nodes follow the rules of a rolling upgrade from a release without
    /// backing. A fallback coordinator then compares a shard only when a command needs all of it.
    void do_without_backing() { cluster_.net.bus_version = 10; }

    /// Adds machines until there are so many.
    void form(unsigned count) {
        for (auto i = static_cast<unsigned>(cluster_.size()); i < count; ++i) {
            cluster_.add_machine();
            if (i > 0)
                cluster_.machine(i).seeds = {SimNet::host_of(0) + ":" + std::to_string(SimNet::kBusPort)};
            ASSERT_TRUE(cluster_.start(i));
            for (int n = 0; n < 600 && (!cluster_.is_quiet() || ring(0).members.size() != i + 1); ++n)
                cluster_.run_for(100 * kMs);
        }
        ASSERT_EQ(ring(0).members.size(), count);
        cluster_.run_for(8 * kS);  // long enough in its place to decide by its own copies
    }
    ClusterCore& core(unsigned machine) { return cluster_.machine(machine).process->cluster(); }
    const RingState& ring(unsigned machine) { return core(machine).topology()->ring->state(); }
    /// Keys whose first owners are these machines.
    std::vector<std::string> keys_of(const std::vector<unsigned>& machines, size_t count) {
        std::vector<std::string> keys;
        const auto topology = core(0).topology();
        for (int i = 0; keys.size() < count && i < 500'000; ++i) {
            const std::string key = "key" + std::to_string(i);
            const auto owners = topology->ring->owners(shard_of(key_slot(key)));
            if (std::ranges::equal(machines, owners.first(machines.size()), {},
                                   [this](unsigned m) { return cluster_.machine(m).id; }))
                keys.push_back(key);
        }
        EXPECT_EQ(keys.size(), count);
        return keys;
    }
    /// On a connection of its own. `lane`: which thread serves it, from 1 on.
    Reply send(unsigned machine, unsigned lane, const std::string& line) {
        auto reply = std::make_shared<std::string>();
        SimProcess* const process = cluster_.machine(machine).process.get();
        process->loop(lane).post([process, lane, reply, line] {
            process->connect(lane, [reply](const std::string& bytes) { *reply += bytes; })
                .lock()
                ->input(line + "\r\n");
        });
        return reply;
    }

    SimCluster cluster_;
};

}  // namespace torc
