// A queue's coordinator is drained and then stopped at once, while its workers' commands are still relayed.
#include <gmock/gmock.h>

#include "tests/sim/leader_clients_fixture.h"

namespace torc {
namespace {

/// The parameter is the seed. It also chooses the keys, the links' delays and the moment of the stop.
class StopAfterDrain : public LeaderClientsFixture, public testing::WithParamInterface<unsigned> {
  protected:
    StopAfterDrain()
        : LeaderClientsFixture({.seed = GetParam() + 1,
                                .anti_entropy_seconds = 60,
                                .threads = 2,
                                .varies_paging = false,
                                .waits_for_groups = false},
                               5) {
        const int64_t scale_us = GetParam() % 4 * 300;
        for (unsigned from = 0; from < 5; ++from)
            for (unsigned to = 0; to < 5; ++to)
                if (from != to)
                    cluster_.net.set_clog(from, to, (from * 7 + to * 3 + GetParam() * 5) % 11 * scale_us);
    }

    /// The client sends these lines again whenever its replies end with `last`.
    void add_client(std::vector<std::string> lines, std::string last) {
        const Client& client =
            clients_.emplace_back(connect(0), std::move(lines), std::move(last), cluster_.events.now_us());
        write(client.connection, client.lines);
    }
    void step() {
        cluster_.run_for(500);
        const int64_t now_us = cluster_.events.now_us();
        for (Client& client : clients_) {
            longest_wait_us_ = std::max(longest_wait_us_, now_us - client.sent_us);
            if (!client.connection.received->ends_with(client.last)) continue;
            EXPECT_THAT(std::exchange(*client.connection.received, {}),
                        testing::Not(testing::HasSubstr("-")));
            write(client.connection, client.lines);
            client.sent_us = now_us;
        }
    }
    void steps(unsigned count) {
        for (; count > 0; --count) step();
    }

    int64_t longest_wait_us_ = 0;

  private:
    struct Client {
        Connection connection;
        std::vector<std::string> lines;
        std::string last;
        int64_t sent_us;
    };
    std::vector<Client> clients_;
};

TEST_P(StopAfterDrain, NobodyWaitsForTheShutdownTimeout) {
    const std::string queue = keys_of({1}, 20).at(GetParam() % 20);
    const std::string set = keys_of({GetParam() % 3}, 40).at(20 + GetParam() % 20);
    add_client({"MULTI", "SADD " + set + " m", "LPUSH " + queue + " j", "EXEC", "PING"}, "+PONG\r\n");
    for (int worker = 0; worker < 4; ++worker) add_client({"BRPOP " + queue + " {" + queue + "}2 2"}, "\r\n");
    steps(200);
    send(1, 1, "TORC.DRAIN");
    for (int n = 0; n < 100'000 && ring(1).members.size() == 5; ++n) step();
    ASSERT_EQ(ring(1).members.size(), 4U);
    steps(GetParam() % 5 * 40);
    cluster_.stop(1);
    steps(5000);
    EXPECT_EQ(cluster_.machine(1).process, nullptr);
    EXPECT_LT(longest_wait_us_, 1500 * kMs);
}

// With 0, 6 and 31, a relayed BRPOP needs the backing of a node that waits for the reply to it.
INSTANTIATE_TEST_SUITE_P(Seeds, StopAfterDrain, testing::Values(0, 1, 2, 3, 6, 31));

}  // namespace
}  // namespace torc
