// A new ring has one coordinator, and each way in which that ends, under load and while a node dies.
#include <gmock/gmock.h>

#include <map>
#include <set>

#include "control/control_plane.h"
#include "resp/reply_tree.h"
#include "tests/sim/cluster_fixture.h"

namespace torc {
namespace {
namespace provisional_ring_test {

using testing::HasSubstr;

class ProvisionalRing : public SimClusterFixture {
  protected:
    explicit ProvisionalRing(std::vector<std::string> directives = {})
        : SimClusterFixture({.threads = 2, .directives = std::move(directives), .is_provisional = true}) {}

    std::string call(unsigned machine, const std::string& lines, int64_t us = kS) {
        const Reply reply = send(machine, 1, lines);
        cluster_.run_for(us);
        return *reply;
    }
    NodeId first_owner() { return core(1).topology()->ring->owners(0).front(); }
    void start_machine(unsigned datacenter = 0) {
        SimMachine& machine = cluster_.machine(cluster_.add_machine());
        machine.seeds = {SimNet::seed_of(0), SimNet::seed_of(1)};
        machine.datacenter = datacenter;
        ASSERT_TRUE(cluster_.start(machine.index));
    }
    void wait_until_quiet() {
        std::string why;
        for (int n = 0; n < 1200 && !cluster_.is_quiet(&why); ++n) cluster_.run_for(100 * kMs);
        ASSERT_TRUE(cluster_.is_quiet(&why)) << why;
    }
};

TEST_F(ProvisionalRing, TheFounderCoordinatesAndToolsAndPlainCommandsChangeNothing) {
    form(3);
    const uint64_t epoch = ring(0).epoch;
    EXPECT_EQ(first_owner(), cluster_.machine(0).id);
    EXPECT_EQ(call(1, "MSET a 1 b 2\r\nSUNIONSTORE c d e\r\nEVAL \"return redis.call('incr', KEYS[1])\" 1 a"),
              "+OK\r\n:0\r\n:2\r\n");
    EXPECT_THAT(call(1, "CLUSTER INFO"), HasSubstr("cluster_size:3\r\n"));
    EXPECT_THAT(call(2, "CLIENT SETNAME torc-tool\r\nCLUSTER SLOTS"), HasSubstr("+OK\r\n*1\r\n"));
    EXPECT_THAT(call(2, "TORC.ON " + node_name(cluster_.machine(1).id) + " CLUSTER NODES"),
                HasSubstr("slave"));
    cluster_.crash(0);
    ASSERT_TRUE(cluster_.start(0));
    wait_until_quiet();
    EXPECT_EQ(ring(0).epoch, epoch);
    EXPECT_EQ(ring(0).mode(), RingMode::provisional);
}

TEST_F(ProvisionalRing, TheFirstTransactionKeepsItsWatch) {
    form(3);
    EXPECT_THAT(call(2, "WATCH a b\r\nMULTI\r\nINCR a\r\nINCR b\r\nEXEC", 2 * kS),
                testing::EndsWith("*2\r\n:1\r\n:1\r\n"));
    EXPECT_EQ(first_owner(), cluster_.machine(2).id);
    EXPECT_THAT(call(1, "CLUSTER SLOTS"), testing::StartsWith("*1\r\n"));
    form(4);
    EXPECT_TRUE(ring(0).is_spare(cluster_.machine(3).id));
}

TEST_F(ProvisionalRing, ANodeThatIsAloneDoesNotSwitch) {
    form(1);
    EXPECT_EQ(call(0, "SET a 1\r\nRENAME a b\r\nEVAL \"return redis.call('incr', 'b')\" 0"),
              "+OK\r\n+OK\r\n:2\r\n");
    EXPECT_EQ(ring(0).mode(), RingMode::provisional);
}

TEST_F(ProvisionalRing, TheFirstSlotMapHasAllPrimariesOrComesInTimeWithoutAMajority) {
    form(3);
    cluster_.freeze(0);
    cluster_.freeze(1);
    EXPECT_THAT(call(2, "CLUSTER SLOTS"), testing::StartsWith("*1\r\n"));
    cluster_.crash(2);  // and with it the request
    cluster_.thaw(0);
    cluster_.thaw(1);
    ASSERT_TRUE(cluster_.start(2));
    wait_until_quiet();
    ASSERT_EQ(ring(0).mode(), RingMode::provisional);
    const std::string nodes = call(1, "CLUSTER NODES\r\nPING");
    EXPECT_THAT(nodes, testing::AllOf(testing::Not(HasSubstr("slave")), testing::EndsWith("+PONG\r\n")));
}

TEST_F(ProvisionalRing, CommandsThatWaitForAHandoverGoOnWhenItEnds) {
    form(3);
    const auto run_with_one_shard_behind = [&](int64_t ms) {
        for (; ms > 0; --ms, cluster_.run_for(kMs)) core(0).unsettle(shard_of(key_slot("a")));
    };
    run_with_one_shard_behind(500);
    const Reply paused = send(0, 1, "MSET a 1 b 2");
    run_with_one_shard_behind(500);
    ASSERT_EQ(*paused, "");
    send(2, 1, "CLUSTER SLOTS");
    run_with_one_shard_behind(2000);
    ASSERT_EQ(ring(0).mode(), RingMode::undecided);
    EXPECT_EQ(*paused, "+OK\r\n");
}

TEST_F(ProvisionalRing, NodesWithDifferentRingsDoNotExchangeAWriteWithoutEnd) {
    form(3);
    const auto forwards = [this] {
        uint64_t sum = 0;
        for (const unsigned machine : {0, 1, 2}) sum += core(machine).counters.forwards_sent;
        return sum;
    };
    uint64_t most = 0;
    for (unsigned round = 0; round < 12; ++round) {
        send(round / 2 % 3, 1, round % 2 == 0 ? "TORC.RING COORDINATORS ALL" : "TORC.RING COORDINATORS ONE");
        for (unsigned n = 0; n < 1000; ++n) {
            const uint64_t before = forwards();
            const Reply reply = send(n % 3, 1, "INCR k" + std::to_string(n % 20));
            for (int ms = 0; ms < 3000 && reply->empty(); ++ms) cluster_.run_for(kMs);
            ASSERT_THAT(*reply, testing::StartsWith(":"));
            most = std::max(most, forwards() - before);
        }
    }
    EXPECT_LT(most, 15U);
}

TEST_F(ProvisionalRing, ANodeOfAnOlderReleaseNeverSeesIt) {
    form(1);
    cluster_.net.bus_version = bus_since::kProvisional - 1;
    start_machine();
    for (int n = 0; n < 10'000 && ring(1).cluster_id == 0; ++n) cluster_.run_for(kMs);
    ASSERT_TRUE(ring(1).move);
    EXPECT_EQ(ring(1).coordinators, Coordinators::automatic);
}

TEST_F(ProvisionalRing, FiveNodesThatStartAtOnceAreSharded) {
    ASSERT_TRUE(cluster_.start_first(5));
    cluster_.run_for(kS);
    wait_until_quiet();
    EXPECT_EQ(ring(0).mode(), RingMode::sharded);
    EXPECT_FALSE(ring(0).has_spares());
}

class ProvisionalRingWithFewerCopies : public ProvisionalRing {
  protected:
    ProvisionalRingWithFewerCopies() : ProvisionalRing({"--key-policy", "c:", "replication-factor=1"}) {}
};

TEST_F(ProvisionalRingWithFewerCopies, EndsBeforeAnotherNodeJoins) {
    form(1);
    EXPECT_EQ(ring(0).mode(), RingMode::undecided);
}

struct Ending {
    const char* name;
    const char* lines;  // for machine 1. Without them a fourth machine starts in `datacenter`
    RingMode mode;
    const char* logged;
    unsigned datacenter = 0;

    friend std::ostream& operator<<(std::ostream& out, const Ending& ending) { return out << ending.name; }
};

constexpr Ending kEndings[] = {
    {"Command", "LMPOP 2 a b LEFT", RingMode::one, "A client's LMPOP needs keys of several slots"},
    {"Script", "EVAL \"return redis.call('incr', 'b')\" 1 a", RingMode::one, "A client's script needs keys"},
    {"SlotMap", "CLUSTER SHARDS", RingMode::undecided, "A client has read the slot map with CLUSTER SHARDS"},
    {"FourthNode", nullptr, RingMode::sharded, "because it has more nodes than replicas"},
    {"Datacenter", nullptr, RingMode::undecided, "because it has several datacenters", 1},
    {"LowerFactor", "TORC.RING REPLICATION-FACTOR 2", RingMode::sharded,
     "because it has more nodes than replicas"},
    {"Prefix", "TORC.RING LINEARIZABLE ADD count1", RingMode::undecided, "because it has linearizable keys"},
    {"Eviction", "CONFIG SET maxmemory 1gb maxmemory-policy allkeys-lru", RingMode::undecided,
     "The maxmemory-policy evicts keys"},
    {"Operator", "TORC.RING COORDINATORS ALL", RingMode::all, "An operator has run TORC.RING COORDINATORS"},
};

class ProvisionalRingEnds : public ProvisionalRing, public testing::WithParamInterface<Ending> {
  protected:
    void SetUp() override {
        form(3);
        // Slow links widen the time in which writes are in flight.
        for (const unsigned from : {0, 1, 2})
            for (const unsigned to : {0, 1, 2})
                if (from != to) cluster_.net.set_clog(from, to, (2 + 2 * from + to) * kMs);
    }

    void cause_the_end() {
        if (GetParam().lines != nullptr)
            cause_ = send(1, 1, GetParam().lines);
        else if (cluster_.size() == 3)
            start_machine(GetParam().datacenter);
    }
    /// Increments one of some keys through each running node of the first three, every 20 ms. One of them
    /// also gets an MSET.
    void count_for(int64_t us) {
        for (int64_t end = cluster_.events.now_us() + us; cluster_.events.now_us() < end;
             cluster_.run_for(20 * kMs)) {
            const std::string key = "count" + std::to_string(++rounds_ % 5);
            for (const unsigned machine : {0, 1, 2})
                if (cluster_.machine(machine).process != nullptr)
                    replies_[key].push_back(send(machine, 1 + rounds_ % 2, "INCR " + key));
            if (cluster_.machine(2).process != nullptr) msets_.push_back(send(2, 1, "MSET m1 v m2 v m3 v"));
        }
    }
    void count_until_it_has_ended() {
        for (int n = 0; n < 200 && (ring(1).mode() == RingMode::provisional || ring(1).move); ++n)
            count_for(100 * kMs);
        count_for(kS);
        wait_until_quiet();
        for (unsigned machine = 0; machine < cluster_.size(); ++machine)
            EXPECT_EQ(ring(machine).mode(), GetParam().mode);
    }
    /// Checks that each acknowledged increment has counted once. Returns the other replies.
    std::vector<std::string> check_counts() {
        std::vector<std::string> others;
        cluster_.run_for(3 * kS);
        for (const auto& [key, replies] : replies_) {
            std::set<int64_t> given;
            for (const Reply& reply : replies) {
                if (!reply->starts_with(':'))
                    others.push_back(*reply);
                else
                    EXPECT_TRUE(given.insert(reply_tree(*reply).number()).second)
                        << key << " was twice " << *reply;
            }
            const int64_t count = reply_tree(call(2, "GET " + key, 200 * kMs)).number();
            EXPECT_GE(count, given.empty() ? 1 : *given.rbegin()) << key;
            EXPECT_LE(count, std::ssize(replies)) << key;
        }
        return others;
    }
    void end_while_a_node_dies(unsigned victim, int64_t after_us) {
        count_for(100 * kMs);
        cause_the_end();
        count_for(after_us);
        cluster_.crash(victim);
        count_for(2 * kS);
        ASSERT_TRUE(cluster_.start(victim));
        cluster_.run_for(3 * kS);
        wait_until_quiet();
        if (ring(1).mode() == RingMode::provisional) cause_the_end();  // it needed the node that died
        count_until_it_has_ended();
        check_counts();
    }

    Reply cause_ = std::make_shared<std::string>();
    std::map<std::string, std::vector<Reply>> replies_;
    std::vector<Reply> msets_;
    unsigned rounds_ = 0;
};

TEST_P(ProvisionalRingEnds, WithoutAnErrorAndLogsWhy) {
    count_for(100 * kMs);
    set_log_level(LogLevel::notice);
    testing::internal::CaptureStdout();
    cause_the_end();
    count_until_it_has_ended();
    const std::string log = testing::internal::GetCapturedStdout();
    set_log_level(LogLevel::nothing);
    EXPECT_THAT(log, HasSubstr(GetParam().logged));
    EXPECT_THAT(*cause_, testing::Not(testing::StartsWith("-")));
    EXPECT_THAT(check_counts(), testing::IsEmpty());
    EXPECT_THAT(msets_, testing::Each(testing::Pointee(testing::Eq("+OK\r\n"))));
}

TEST_P(ProvisionalRingEnds, WhileTheCoordinatorDies) {
    end_while_a_node_dies(0, 120 * kMs);
}

TEST_P(ProvisionalRingEnds, WhileTheNodeThatWasAskedDies) {
    end_while_a_node_dies(1, 60 * kMs);
}

INSTANTIATE_TEST_SUITE_P(Causes, ProvisionalRingEnds, testing::ValuesIn(kEndings),
                         testing::PrintToStringParamName());

}  // namespace provisional_ring_test
}  // namespace
}  // namespace torc
