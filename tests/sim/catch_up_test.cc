// Scripts see acknowledged writes to keys that they don't declare, whoever coordinates.
#include <gmock/gmock.h>

#include "tests/sim/cluster_fixture.h"

namespace torc {
namespace {

/// The parameter: one node coordinates all keys, and the lock is in another shard than the declared key.
class UndeclaredKeys : public SimClusterFixture, public testing::WithParamInterface<bool> {
  protected:
    // Read leases are off, because they cause comparisons of their own.
    UndeclaredKeys()
        : SimClusterFixture({.anti_entropy_seconds = 600,
                             .one_coordinator = GetParam(),
                             .directives = {"--read-leases", "no"}}) {}

    void SetUp() override {
        do_without_backing();
        form(3);
        for (const NodeId id : core(0).topology()->ring->owners(shard_of(key_slot("tag"))))
            for (unsigned machine = 0; machine < 3; ++machine)
                if (cluster_.machine(machine).id == id) owners_.push_back(machine);
    }
    std::string call(unsigned machine, const std::string& lines, int64_t us = 500 * kMs) {
        const Reply reply = send(machine, 1, lines);
        cluster_.run_for(us);
        return *reply;
    }
    std::string lock() const { return GetParam() ? "lock" : "{tag}lock"; }
    std::string script(std::string_view command = "EVAL") const {
        return fmt::format("{} \"return redis.call('get', '{}')\" 1 tag", command, lock());
    }
    void write_without_the_second(const std::string& value) {
        cluster_.net.cut(owners_[0], owners_[1], true);
        ASSERT_EQ(call(owners_[0], "SET " + lock() + " " + value, 50 * kMs), "+OK\r\n");
    }
    void fail_over(const std::string& value) {
        write_without_the_second(value);
        cluster_.crash(owners_[0]);
        cluster_.run_for(8 * kS);
        cluster_.net.heal();
        ASSERT_THAT(call(owners_[1], "TORC.WITH R one GET " + lock()), Not(testing::HasSubstr(value)));
    }
    uint64_t comparisons(unsigned machine) { return core(machine).counters.exchanges; }

    std::vector<unsigned> owners_;
};

TEST_P(UndeclaredKeys, ASubstituteCatchesUpOnceForEachFailover) {
    fail_over("one");
    EXPECT_EQ(call(owners_[2], script()), "$3\r\none\r\n");
    const uint64_t before = comparisons(owners_[1]);
    cluster_.run_for(5 * kS);
    EXPECT_EQ(call(owners_[2], script()), "$3\r\none\r\n");
    EXPECT_EQ(comparisons(owners_[1]), before);

    ASSERT_TRUE(cluster_.start(owners_[0]));
    cluster_.run_for(12 * kS);
    fail_over("two");
    EXPECT_THAT(call(owners_[1], "MULTI\r\n" + script() + "\r\nEXEC"), testing::EndsWith("two\r\n"));
}

TEST_P(UndeclaredKeys, AReadOnlyScriptDoesNotRunOnAReplicaThatIsBehind) {
    const uint64_t before = comparisons(owners_[0]);
    write_without_the_second("one");
    const Reply reply = send(owners_[1], 1, script("EVAL_RO"));
    cluster_.run_for(100 * kMs);
    cluster_.net.heal();
    cluster_.run_for(kS);
    EXPECT_EQ(*reply, "$3\r\none\r\n");
    EXPECT_EQ(comparisons(owners_[0]), before);
}

TEST_P(UndeclaredKeys, AScriptGoesOnWhenNobodyAnswers) {
    fail_over("one");
    cluster_.freeze(owners_[2]);
    EXPECT_EQ(call(owners_[1], "TORC.WITH W one " + script(), 3 * kS), "$-1\r\n");
}

TEST_P(UndeclaredKeys, OnlyAScriptThatUsesOneWaitsForASlowComparison) {
    fail_over("one");
    cluster_.net.set_clog(owners_[1], owners_[2], 100 * kMs);
    ASSERT_EQ(call(owners_[1], "CONFIG SET cluster-request-timeout 400"), "+OK\r\n");
    const std::string count = "EVAL \"return redis.call('incr', KEYS[1])";
    const Reply declared = send(owners_[1], 2, count + "\" 1 {tag}other");
    const Reply undeclared =
        send(owners_[1], 1, count + " .. tostring(redis.call('get', '" + lock() + "'))\" 1 tag");
    cluster_.run_for(kS);
    EXPECT_EQ(*declared, ":1\r\n");
    cluster_.run_for(8 * kS);
    EXPECT_EQ(*undeclared, "$4\r\n1one\r\n");
}

TEST_P(UndeclaredKeys, ACommandThatCannotBeTakenBackWaitsForTheComparison) {
    fail_over("one");
    cluster_.net.set_clog(owners_[1], owners_[2], 100 * kMs);
    ASSERT_EQ(call(owners_[1], "CONFIG SET cluster-request-timeout 400"), "+OK\r\n");
    const Reply in_script = send(owners_[1], 1,
                                 "EVAL \"local n = redis.call('incr', KEYS[1]) redis.call('info') "
                                 "return n .. tostring(redis.call('get', '" +
                                     lock() + "'))\" 1 tag");
    const Reply in_multi = send(owners_[1], 2, "MULTI\r\nCONFIG RESETSTAT\r\n" + script() + "\r\nEXEC");
    cluster_.run_for(9 * kS);
    EXPECT_EQ(*in_script, "$4\r\n1one\r\n");
    EXPECT_THAT(*in_multi, testing::EndsWith("$3\r\none\r\n"));
}

INSTANTIATE_TEST_SUITE_P(OneCoordinator, UndeclaredKeys, testing::Bool());

}  // namespace
}  // namespace torc
