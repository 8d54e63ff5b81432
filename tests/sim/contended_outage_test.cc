// Five nodes run transactions and plain commands on a few counters, and one of them is cut off for a moment.
#include "tests/sim/leader_clients_fixture.h"

namespace torc {
namespace {

class ContendedOutage : public LeaderClientsFixture, public testing::WithParamInterface<uint64_t> {
  protected:
    static constexpr uint64_t kCounters = 20;
    static constexpr unsigned kClientsPerNode = 3;
    /// A command that takes longer counts as hanging.
    static constexpr int64_t kSlowUs = 500 * kMs;

    struct Client {
        Connection connection;
        std::string command = {};  // empty while none is under way
        int64_t sent_us = 0;
    };

    ContendedOutage()
        : LeaderClientsFixture({.seed = GetParam(), .anti_entropy_seconds = 600, .threads = 2}, 5) {
        for (unsigned i = 0; i < 5 * kClientsPerNode; ++i) clients_.push_back({connect(i % 5)});
    }

    std::string counter() { return fmt::format("{}-counter", cluster_.rng.below(kCounters)); }
    std::string random_command() {
        const uint64_t kind = cluster_.rng.below(3);
        if (kind != 0) return (kind == 1 ? "GET " : "INCR ") + counter();
        const std::string first = counter();
        return fmt::format("MULTI\r\nINCR {}\r\nINCR {}\r\nEXEC", first, counter());
    }

    /// Notes a failed or hanging command, and sends the next one once the reply is complete.
    void serve(Client& client) {
        const int64_t now_us = cluster_.events.now_us();
        std::string& reply = *client.connection.received;
        if (!client.command.empty()) {
            if (now_us - client.sent_us > kSlowUs || reply.starts_with('-') || reply.contains("\n-")) {
                last_trouble_us_ = now_us;
                last_trouble_ = client.command + ": " + reply;
            }
            if (!reply.ends_with(bulk("end"))) return;
        }
        reply.clear();
        client.command = random_command();
        client.sent_us = now_us;
        write(client.connection, {client.command, "ECHO end"});
    }
    void run_load(int64_t us) {
        constexpr int64_t kStepUs = 2 * kMs;
        for (int64_t passed_us = 0; passed_us < us; passed_us += kStepUs) {
            // Clients pause between commands at random, so that the fault finds them at different steps.
            for (Client& client : clients_)
                if (cluster_.rng.below(8) == 0) serve(client);
            cluster_.run_for(kStepUs / 2 + static_cast<int64_t>(cluster_.rng.below(kStepUs)));
        }
    }

    std::vector<Client> clients_;
    int64_t last_trouble_us_ = 0;
    std::string last_trouble_;
};

TEST_P(ContendedOutage, EndsWithinThreeSecondsOfHealing) {
    run_load(200 * kMs);
    ASSERT_EQ(last_trouble_, "");
    for (Client& client : clients_) serve(client);
    cluster_.run_for(static_cast<int64_t>(cluster_.rng.below(kMs)));
    isolate(GetParam() % 5);
    run_load(2 * kS);
    cluster_.net.heal();
    const int64_t healed_us = cluster_.events.now_us();
    run_load(5 * kS);
    EXPECT_LT(last_trouble_us_ - healed_us, 3 * kS) << last_trouble_;
}

INSTANTIATE_TEST_SUITE_P(Seeds, ContendedOutage, testing::Range<uint64_t>(1, 4));

/// A command that waits for a lock makes its node ask the others to wait for their forwarded commands.
class WaitsForLocks : public LeaderClientsFixture {
  protected:
    WaitsForLocks() : LeaderClientsFixture({.anti_entropy_seconds = 600, .threads = 2}, 5) {}

    /// The machine's writes get no acknowledgement for so long, although nobody is suspected.
    void stall_replication_of(unsigned machine, int64_t us) {
        for (const unsigned replica : {3U, 4U})
            cluster_.net.stall(machine, replica, cluster_.events.now_us() + us);
    }
};

TEST_F(WaitsForLocks, DoNotExtendTheDeadlineOfTheWriteThatHoldsTheLock) {
    const std::string x = keys_of({1, 3, 4}, 1).front(), y = keys_of({2}, 1).front();
    stall_replication_of(1, 9 * kS);
    const Connection mover = connect(0), waiter = connect(0);
    write(mover, {fmt::format("MSETNX {} 1 {} 1", x, y)});
    cluster_.run_for(50 * kMs);
    write(waiter, {"INCR " + y});
    EXPECT_EQ(read(waiter, 3 * kS), ":1\r\n");
}

TEST_F(WaitsForLocks, AWriteOfAFencedNodeFailsAtOnce) {
    const std::string key = keys_of({1, 3, 4}, 1).front();
    stall_replication_of(1, 100 * kMs);
    const Connection writer = connect(1);
    write(writer, {"INCR " + key});
    cluster_.run_for(50 * kMs);
    core(1).hear_doubt(core(0).topology()->peer(core(1).self)->incarnation);
    EXPECT_THAT(read(writer, 500 * kMs), testing::StartsWith("-INDOUBT"));
}

}  // namespace
}  // namespace torc
