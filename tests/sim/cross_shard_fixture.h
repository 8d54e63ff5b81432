// Five simulated nodes, and the means to stop a cross-shard transaction at any of its steps.
#pragma once

#include "keyspace/cluster_state/transaction_state.h"
#include "sim/cluster_probes.h"
#include "tests/sim/leader_clients_fixture.h"

namespace torc {

/// The parameter says whether keys are linearizable. Machine 0 is the executor. `x_` is in the primary shard,
/// which machine 1 coordinates, and `y_` in a later one of machine 2.
class CrossShardFixture : public LeaderClientsFixture, public testing::WithParamInterface<bool> {
  protected:
    explicit CrossShardFixture(std::vector<std::string> directives = {})
        : LeaderClientsFixture({.anti_entropy_seconds = 60,
                                .threads = 2,
                                .varies_paging = false,
                                .waits_for_groups = GetParam(),
                                .directives = std::move(directives)},
                               5) {
        if (is_linearizable()) {
            EXPECT_EQ(ask(0, "TORC.RING LINEARIZABLE ADD key"), "+OK\r\n");
            settle();
        }
        x_ = std::ranges::min(keys_of({1, 3}, 20), {}, key_slot);
        y_ = std::ranges::max(keys_of({2, 4}, 20), {}, key_slot);
    }

    static bool is_linearizable() { return GetParam(); }

    void settle() {
        for (int i = 0; i < 120 && !(cluster_.is_quiet() && remaining_locks(cluster_).empty()); ++i)
            cluster_.run_for(kS / 2);
        EXPECT_EQ(remaining_locks(cluster_), "");
        cluster_.run_for(3 * kS);
    }

    uint64_t table_changes(unsigned machine, const std::string& key) {
        return core(machine).transactions->shards.changes(shard_of(key_slot(key)));
    }
    /// Grows with each step that the two coordinators write to their lock tables. Moving a table into pages
    /// would count too.
    uint64_t table_changes() { return table_changes(1, x_) + table_changes(2, y_); }

    /// A transaction on both keys gets as far as this: 1 one key locked, 2 both locked, 3 committed, 4 y
    /// changed, 5 x changed.
    void run_steps(uint64_t steps) {
        for (int i = 0; i < 200'000 && steps != 0; ++i) {
            const uint64_t before = table_changes();
            cluster_.run_for(5);
            steps -= std::min(steps, table_changes() - before);
        }
        EXPECT_EQ(steps, 0);
    }

    /// Sends all of a MULTI but its EXEC.
    Connection queue(unsigned machine, std::vector<std::string> commands) {
        const Connection client = connect(machine);
        commands.insert(commands.begin(), "MULTI");
        ask(client, commands);
        return client;
    }

    std::string x_, y_;
};

}  // namespace torc
