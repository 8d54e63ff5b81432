// A simulated cluster with default settings, and the roles that its machines have for one shard.
#pragma once

#include <algorithm>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/leader_clients_fixture.h"

namespace torc {

/// Machines `a_`, `b_` and `c_` are the replicas of the hash tag {t}, in that order.
class BackedCluster : public LeaderClientsFixture {
  protected:
    explicit BackedCluster(unsigned nodes, const std::string& coordinators = "auto", unsigned datacenters = 1)
        : LeaderClientsFixture({.datacenters = datacenters,
                                .anti_entropy_seconds = 60,
                                .threads = 2,
                                .directives = {"--cluster-coordinators", coordinators}},
                               nodes) {
        const auto topology = core(0).topology();
        const auto owners = topology->ring->owners(kShard);
        for (unsigned machine = 0; machine < nodes; ++machine) {
            const NodeId id = cluster_.machine(machine).id;
            if (id == owners[0]) a_ = machine;
            if (id == owners[1]) b_ = machine;
            if (id == owners[2]) c_ = machine;
            if (std::ranges::count(owners, id) == 0) others_.push_back(machine);
        }
    }

    /// Cuts these machines off from all others, in both directions.
    void split(const std::vector<unsigned>& side) {
        for (const unsigned inside : side) {
            for (unsigned outside = 0; outside < cluster_.size(); ++outside) {
                if (std::ranges::count(side, outside) != 0) continue;
                cluster_.net.cut(inside, outside, true);
                cluster_.net.cut(outside, inside, true);
            }
        }
    }
    void settle() {
        cluster_.run_for(2 * kS);
        ASSERT_TRUE(run_until(20 * kS, [this] { return cluster_.is_quiet(); }));
        cluster_.run_for(3 * kS);
    }
    void expect_everywhere(const std::string& command, std::string_view reply) {
        for (unsigned machine = 0; machine < cluster_.size(); ++machine)
            EXPECT_EQ(ask(machine, command), reply) << command << " on machine " << machine;
    }
    bool is_current(unsigned machine) {
        const int64_t now_ms = cluster_.machine(machine).clock.monotonic_ns() / 1'000'000;
        return now_ms < core(machine).backers.current_at_ms(kShard) + BackingAnswers::kCurrentMs;
    }
    /// Each machine's client sends INCR every 20 ms. Returns the replies, each with the time that it took.
    std::vector<std::pair<std::string, int64_t>> count_during(const std::vector<unsigned>& machines,
                                                              int64_t us,
                                                              const std::function<void(int64_t)>& at) {
        struct Sent {
            Reply reply;
            int64_t sent_us = 0, took_us = -1;
        };
        std::vector<Sent> sent;
        for (int64_t now_us = 0; now_us < us + 3 * kS; now_us += 10 * kMs) {
            at(now_us);
            for (const unsigned machine : machines)
                if (now_us < us && now_us % (20 * kMs) == 0)
                    sent.push_back({send(machine, kLane, "INCR {t}n"), now_us});
            cluster_.run_for(10 * kMs);
            for (Sent& each : sent)
                if (each.took_us < 0 && !each.reply->empty()) each.took_us = now_us + 10 * kMs - each.sent_us;
        }
        std::vector<std::pair<std::string, int64_t>> replies;
        for (const Sent& each : sent) replies.emplace_back(*each.reply, each.took_us);
        return replies;
    }

    const ShardId kShard = shard_of(key_slot("t"));
    std::vector<unsigned> others_;
};

}  // namespace torc
