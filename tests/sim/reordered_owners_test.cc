// A switch of coordinators reorders the owners, and so moves the keys that have a reduced replication factor.
#include <gmock/gmock.h>

#include "tests/sim/cluster_fixture.h"

namespace torc {
namespace {

class ReorderedOwners : public SimClusterFixture {
  protected:
    ReorderedOwners()
        : SimClusterFixture(
              {.anti_entropy_seconds = 600, .directives = {"--key-policy", "k", "replication-factor=1"}}) {}
};

TEST_F(ReorderedOwners, AKeyWithOneCopyIsFoundThroughoutASwitch) {
    constexpr unsigned kKeys = 300;
    form(3);
    for (const std::string mode : {"ONE", "ALL"}) {
        for (unsigned i = 0; i < kKeys; ++i) send(0, 1, fmt::format("SET k{}{} 1", mode, i));
        cluster_.run_for(kS);
        send(0, 1, "TORC.RING COORDINATORS " + mode);
        std::vector<Reply> replies;
        for (unsigned i = 0; i < kKeys; ++i) {
            replies.push_back(send(i % 3, 1, fmt::format("{} k{}{}", i % 2 == 0 ? "GET" : "INCR", mode, i)));
            cluster_.run_for(kMs);
        }
        ASSERT_EQ(core(0).topology()->ring->traits().has_one_coordinator, mode == "ONE");
        cluster_.run_for(5 * kS);
        for (unsigned i = 0; i < kKeys; ++i)
            EXPECT_EQ(*replies[i], i % 2 == 0 ? "$1\r\n1\r\n" : ":2\r\n") << mode << i;
    }
}

TEST_F(ReorderedOwners, AWalkThatArrivesAfterASwitchMissesNoKey) {
    using testing::AnyOf, testing::StartsWith;
    form(3);
    for (unsigned i = 0; i < 300; ++i) send(0, 1, fmt::format("SET k{} 1", i));
    for (const std::string mode : {"ONE", "ALL"}) {
        cluster_.run_for(5 * kS);
        for (const unsigned late : {1U, 2U})
            cluster_.net.stall(0, late, cluster_.events.now_us() + 700 * kMs);
        const Reply keys = send(0, 1, "KEYS k*"), size = send(0, 1, "DBSIZE");
        send(1, 1, "TORC.RING COORDINATORS " + mode);
        cluster_.run_for(15 * kS);
        EXPECT_THAT(*keys, AnyOf(StartsWith("*300\r\n"), StartsWith("-"))) << mode;
        EXPECT_THAT(*size, AnyOf(":300\r\n", StartsWith("-"))) << mode;
        const Reply later = send(0, 1, "DBSIZE");
        cluster_.run_for(kS);
        EXPECT_EQ(*later, ":300\r\n") << mode;
    }
}

TEST_F(ReorderedOwners, AKeyIsUnavailableUntilItsFormerReplicaIsBack) {
    form(3);
    const NodeId first = core(0).topology()->ring->owners(0).front();
    unsigned coordinator = 0;
    while (cluster_.machine(coordinator).id != first) ++coordinator;
    const unsigned former = (coordinator + 1) % 3, third = (coordinator + 2) % 3;
    const std::string key = keys_of({former}, 1).front(), other_key = keys_of({third}, 1).front();
    const auto ask = [&](const std::string& line) {
        const Reply reply = send(third, 1, line);
        for (int i = 0; i < 1500 && reply->empty(); ++i) cluster_.run_for(10 * kMs);
        return *reply;
    };
    const auto expect_unavailable = [&] {
        for (int i = 0; i < 8; ++i) {
            EXPECT_THAT(ask("GET " + key), testing::StartsWith("-"));
            cluster_.run_for(kS);
        }
        EXPECT_THAT(ask(fmt::format("MGET {} plain", key)), testing::StartsWith("-NOREPLICAS"));
        EXPECT_THAT(ask("KEYS *"), testing::StartsWith("-NOREPLICAS"));
        EXPECT_THAT(ask("EVAL \"return redis.call('GET', ARGV[1])\" 0 " + key),
                    testing::HasSubstr("no copy"));
        EXPECT_EQ(ask("GET " + other_key), "$1\r\n2\r\n");
    };
    ASSERT_EQ(ask(fmt::format("MSET {} 1 {} 2", key, other_key)), "+OK\r\n");
    cluster_.crash(former);
    ASSERT_EQ(ask("TORC.RING COORDINATORS ONE"), "+OK\r\n");
    expect_unavailable();
    cluster_.crash(coordinator);
    ASSERT_TRUE(cluster_.start(coordinator));
    const unsigned joiner = cluster_.add_machine();
    cluster_.machine(joiner).seeds = {SimNet::host_of(third) + ":" + std::to_string(SimNet::kBusPort)};
    ASSERT_TRUE(cluster_.start(joiner));
    expect_unavailable();
    EXPECT_EQ(ring(third).members.size(), 3U);

    ASSERT_TRUE(cluster_.start(former));
    for (int i = 0; i < 100; ++i) EXPECT_NE(ask("GET " + key), "$-1\r\n");
    cluster_.run_for(6 * kS);
    EXPECT_EQ(ring(third).members.size(), 4U);
    cluster_.crash(former);
    cluster_.run_for(3 * kS);
    EXPECT_EQ(ask("GET " + key), "$1\r\n1\r\n");
}

}  // namespace
}  // namespace torc
