// Linearizable keys are logged, whatever `appendonly` says.
#include "tests/sim/leader_clients_fixture.h"

namespace torc {
namespace {

class RequiredLogs : public LeaderClientsFixture {
  protected:
    explicit RequiredLogs(std::vector<std::string> directives = {}, const char* linearizable = "yes")
        : LeaderClientsFixture({.anti_entropy_seconds = 60,
                                .threads = 2,
                                .one_coordinator = true,
                                .directives = std::move(directives),
                                .founder_directives = {"--cluster-linearizable", linearizable}}) {}

    void expect_counter_survives_its_majority() {
        find_roles();
        isolate(c_);
        ASSERT_EQ(ask(a_, "INCRBY n 100"), ":100\r\n");
        for (const unsigned machine : {a_, b_}) cluster_.crash(machine);
        for (const unsigned machine : {a_, b_}) ASSERT_TRUE(cluster_.start(machine));
        cluster_.run_for(2 * kS);
        EXPECT_EQ(ask(b_, "INCR n"), ":101\r\n");
    }
};

TEST_F(RequiredLogs, OutlastConfigSet) {
    for (unsigned machine = 0; machine < 3; ++machine)
        ASSERT_EQ(ask(machine, "CONFIG SET appendonly no save \"\""), "+OK\r\n");
    expect_counter_survives_its_majority();
}

class RequiredLogsWithSavePoints : public RequiredLogs {
  protected:
    RequiredLogsWithSavePoints() : RequiredLogs({"--appendonly", "no"}) {}
};

TEST_F(RequiredLogsWithSavePoints, BeginOnTheFounderAndOnNodesThatJoin) {
    expect_counter_survives_its_majority();
}

TEST_F(RequiredLogsWithSavePoints, ServeWaitaof) {
    find_roles();
    const Connection client = connect(a_);
    ASSERT_EQ(ask(client, {"SET k 1"}), "+OK\r\n");
    EXPECT_EQ(ask(client, {"WAITAOF 1 2 0"}), "*2\r\n:1\r\n:2\r\n");
}

class RequiredLogsInMemory : public RequiredLogs {
  protected:
    RequiredLogsInMemory() : RequiredLogs({"--appendonly", "no", "--save", ""}, "no") {}
};

TEST_F(RequiredLogsInMemory, BeginWithASwitchAndEndAtTheStartAfterTheLastPrefix) {
    ASSERT_EQ(ask(0, "SET name before"), "+OK\r\n");
    EXPECT_THAT(ask(0, "INFO persistence"), ::testing::HasSubstr("aof_enabled:0"));
    ASSERT_EQ(ask(0, "TORC.RING LINEARIZABLE ADD n"), "+OK\r\n");
    expect_counter_survives_its_majority();
    EXPECT_EQ(ask(a_, "GET name"), bulk("before"));

    cluster_.net.heal();
    ASSERT_TRUE(run_until(30 * kS, [&] { return cluster_.is_quiet(); }));
    ASSERT_EQ(ask(a_, "TORC.RING LINEARIZABLE REMOVE n"), "+OK\r\n");
    cluster_.crash(a_);
    ASSERT_TRUE(cluster_.start(a_));
    cluster_.run_for(kS);
    EXPECT_THAT(ask(a_, "INFO persistence"), ::testing::HasSubstr("aof_enabled:0"));
}

}  // namespace
}  // namespace torc
