// With default settings, a node that is frozen or cut off never undoes what the others have acknowledged, and
// a short fault costs no error (docs/internals/backing.md).
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <set>

#include "tests/sim/backed_cluster.h"

namespace torc {
namespace {
namespace backing_test_cc {

using testing::StartsWith;

constexpr std::string_view kOk = "+OK\r\n";

enum class Absence : uint8_t { CutOff, Frozen, FrozenWithItsClock };

class AbsentFirstReplica : public BackedCluster, public testing::WithParamInterface<Absence> {
  protected:
    AbsentFirstReplica() : BackedCluster(3) {}

    void leave() { GetParam() == Absence::CutOff ? isolate(a_) : cluster_.freeze(a_); }
    void come_back() {
        cluster_.net.heal();
        cluster_.thaw(a_, GetParam() == Absence::FrozenWithItsClock);
    }
};

TEST_P(AbsentFirstReplica, DeletesNoRenewedKey) {
    ASSERT_EQ(ask(connect(a_), {"SET {t}s v EX 3", "SET {t}p v EX 3", "HSET {t}h f v", "EXPIRE {t}h 3",
                                "HSET {t}f f v g w", "HEXPIRE {t}f 3 FIELDS 1 f"}),
              "+OK\r\n+OK\r\n:1\r\n:1\r\n:2\r\n*1\r\n:1\r\n");
    leave();
    cluster_.run_for(1200 * kMs);
    ASSERT_EQ(ask(connect(b_),
                  {"EXPIRE {t}s 9000", "PERSIST {t}p", "EXPIRE {t}h 9000", "HEXPIRE {t}f 9000 FIELDS 1 f"}),
              ":1\r\n:1\r\n:1\r\n*1\r\n:1\r\n");
    cluster_.run_for(2 * kS);
    // These wait for a frozen node, and are the first commands that it runs.
    for (const char* const command : {"HSET {t}h g w", "HSET {t}f e x", "GET {t}s"}) send(a_, kLane, command);
    cluster_.run_for(3 * kS);
    come_back();
    settle();
    expect_everywhere("MGET {t}s {t}p", "*2\r\n" + bulk("v") + bulk("v"));
    expect_everywhere("HGET {t}h f", bulk("v"));
    expect_everywhere("HGET {t}f f", bulk("v"));
}

TEST_P(AbsentFirstReplica, UndoesNoAcknowledgedWrite) {
    ASSERT_EQ(ask(connect(a_), {"SET {t}session v", "SETBIT {t}bits 0 1"}), "+OK\r\n:0\r\n");
    leave();
    cluster_.run_for(1200 * kMs);
    ASSERT_EQ(ask(connect(b_), {"SET {t}name alice NX", "DEL {t}session", "SETBIT {t}bits 1 1"}),
              "+OK\r\n:1\r\n:0\r\n");
    std::vector<Reply> replies;
    for (const char* const command : {"SET {t}name bob NX", "EXPIRE {t}session 9000", "SETBIT {t}bits 2 1",
                                      "EVAL \"return redis.call('SETNX', KEYS[1], 'eve')\" 1 {t}name"})
        replies.push_back(send(a_, kLane, command));
    cluster_.run_for(3 * kS);
    for (const Reply& reply : replies)
        if (GetParam() == Absence::CutOff) {
            EXPECT_THAT(*reply, StartsWith("-NOREPLICAS"));
        }
    come_back();
    settle();
    expect_everywhere("GET {t}name", bulk("alice"));
    expect_everywhere("EXISTS {t}session", ":0\r\n");
    expect_everywhere("GETBIT {t}bits 1", ":1\r\n");
}

INSTANTIATE_TEST_SUITE_P(Backing, AbsentFirstReplica,
                         testing::Values(Absence::CutOff, Absence::Frozen, Absence::FrozenWithItsClock));

/// The parameter is the value of `cluster-coordinators`.
class ThreeBackers : public BackedCluster, public testing::WithParamInterface<std::string> {
  protected:
    ThreeBackers() : BackedCluster(3, GetParam()) {}
};

TEST_P(ThreeBackers, ALoneNodeListsNoKeys) {
    ASSERT_EQ(ask(a_, "SET {t}old v"), kOk);
    isolate(a_);
    cluster_.run_for(1200 * kMs);
    ASSERT_EQ(ask(b_, "SET {t}new v"), kOk);
    for (int round = 0; round < 3; ++round) {  // before and after it has declared the others down
        for (const char* const walk : {"KEYS *", "DBSIZE", "SCAN 0 COUNT 100000", "RANDOMKEY"})
            EXPECT_THAT(ask(a_, walk), StartsWith("-NOREPLICAS")) << walk;
    }
    EXPECT_THAT(ask(a_, "FLUSHALL"), StartsWith("-NOREPLICAS"));
    EXPECT_EQ(ask(a_, "TORC.WITH R ONE DBSIZE"), ":1\r\n");
    cluster_.net.heal();
    settle();
    expect_everywhere("DBSIZE", ":2\r\n");
}

TEST_P(ThreeBackers, ACutOffNodeScansNoShardOfAReplicaThatItSuspects) {
    ASSERT_EQ(ask(a_, "SET {t}old v"), kOk);
    split({c_});
    ASSERT_EQ(ask(a_, "SET {t}new v"), kOk);
    std::vector<Reply> pages;
    for (int step = 0; step < 30; ++step) {
        cluster_.run_for(100 * kMs);
        pages.push_back(send(c_, kLane, fmt::format("SCAN {} COUNT 100", kShard * kSlotsPerShard)));
    }
    cluster_.run_for(10 * kS);
    for (const Reply& page : pages) EXPECT_THAT(*page, StartsWith("-"));
}

TEST_P(ThreeBackers, AShortPauseCostsNoErrorAndNoCatchingUp) {
    const uint64_t unsettles = core(a_).unsettle_count();
    const auto replies = count_during({b_, c_}, 2 * kS, [this](int64_t us) {
        if (us == 200 * kMs) cluster_.freeze(a_);
        if (us == 900 * kMs) cluster_.thaw(a_);
    });
    std::set<std::string> numbers;
    for (const auto& [reply, took_us] : replies) {
        EXPECT_THAT(reply, StartsWith(":"));
        numbers.insert(reply);
    }
    EXPECT_EQ(numbers.size(), replies.size());
    EXPECT_EQ(core(a_).unsettle_count(), unsettles);
}

TEST_P(ThreeBackers, AFrozenNodeHoldsNoWriteForOverASecond) {
    const auto replies = count_during({b_, c_}, 2 * kS, [this](int64_t us) {
        if (us == 200 * kMs) cluster_.freeze(a_);
    });
    for (const auto& [reply, took_us] : replies) {
        EXPECT_THAT(reply, testing::AnyOf(StartsWith(":"), StartsWith("-INDOUBT")));
        EXPECT_LE(took_us, kS);
    }
    EXPECT_THAT(replies.back().first, StartsWith(":"));
    // The node discards what it was sent.
    const std::string count = ask(b_, "GET {t}n");
    cluster_.thaw(a_);
    settle();
    expect_everywhere("GET {t}n", count);
}

TEST_P(ThreeBackers, APipelineTakesNoMoreRoundTripsWhileTheFirstReplicaIsDead) {
    constexpr int64_t kRoundTripUs = 40 * kMs;
    cluster_.crash(a_);
    cluster_.run_for(3 * kS);
    cluster_.net.set_clog(b_, c_, kRoundTripUs / 2);
    cluster_.net.set_clog(c_, b_, kRoundTripUs / 2);
    std::vector<std::string> pipeline;
    pipeline.reserve(100);
    for (int i = 0; i < 100; ++i) pipeline.push_back(fmt::format("SET {{t}}{} v", i));
    const Connection connection = connect(c_);
    write(connection, pipeline);
    cluster_.run_for(3 * kRoundTripUs);
    EXPECT_EQ(connection.received->size(), pipeline.size() * kOk.size());
}

TEST_P(ThreeBackers, AScriptSeesTheUndeclaredKeyThatOnlyTheThirdReplicaHad) {
    cluster_.net.cut(a_, b_, true);
    const Reply written = send(a_, kLane, "SET {t}k v");
    ASSERT_TRUE(run_until(kS / 2, [&] { return *written == kOk; }));
    cluster_.crash(a_);
    ASSERT_TRUE(run_until(kS, [this] {
        return core(b_).topology()->peer(cluster_.machine(a_).id)->liveness != Liveness::alive;
    }));
    EXPECT_EQ(ask(b_, "EVAL \"return redis.call('GETSET', '{t}k', 'w')\" 1 {t}other"), bulk("v"));
}

TEST_P(ThreeBackers, OneIsCurrentSoonAfterAllHaveBackedThemselves) {
    for (const unsigned machine : {a_, b_, c_}) isolate(machine);
    cluster_.run_for(3 * kS);
    for (const unsigned machine : {a_, b_, c_}) {
        EXPECT_EQ(core(machine).promises.backed(kShard), cluster_.machine(machine).id);
        EXPECT_FALSE(is_current(machine));
    }
    cluster_.net.heal();
    EXPECT_TRUE(run_until(3 * kS, [this] { return is_current(a_) || is_current(b_) || is_current(c_); }));
    EXPECT_EQ(ask(c_, "INCR {t}n"), ":1\r\n");
}

TEST_P(ThreeBackers, ANodeThatCanOnlySendIsReplaced) {
    for (const unsigned machine : {b_, c_}) cluster_.net.cut(machine, a_, true);
    EXPECT_TRUE(run_until(3 * kS, [this] { return is_current(b_); }));
    EXPECT_FALSE(is_current(a_));
}

TEST_P(ThreeBackers, ANodeThatReturnsWakesItsBlockedClients) {
    const Reply pop = send(a_, kLane, "BLPOP {t}jobs 0"),
                entry = send(a_, kLane, "XREAD BLOCK 0 STREAMS {t}log $");
    cluster_.run_for(kS);
    cluster_.freeze(a_);
    cluster_.run_for(4 * kS);
    ASSERT_EQ(ask(b_, "RPUSH {t}jobs job"), ":1\r\n");
    ASSERT_EQ(ask(b_, "XADD {t}log 1 f entry"), bulk("1-0"));
    cluster_.thaw(a_);
    cluster_.run_for(3 * kS);
    EXPECT_THAT(*pop, testing::EndsWith(bulk("job")));
    EXPECT_THAT(*entry, testing::EndsWith(bulk("entry")));
}

// The previous coordinator keeps its shards for as long as a node is busy.
TEST_P(ThreeBackers, AWalkThatWaitsForBackingExtendsNoDeadlines) {
    const auto now_ms = [this](unsigned machine) {
        return cluster_.machine(machine).clock.monotonic_ns() / 1'000'000;
    };
    for (const unsigned machine : {a_, b_, c_}) core(machine).promises.turn_on(now_ms(machine) + 2200);
    cluster_.run_for(kS);
    const Reply count = send(a_, kLane, "DBSIZE");
    for (int step = 0; step < 110; ++step) {
        cluster_.run_for(10 * kMs);
        ASSERT_FALSE(core(a_).extensions.is_extended(DeadlineExtensions::kAnyPeer, now_ms(a_), now_ms(a_)));
    }
    EXPECT_EQ(*count, "");
    cluster_.run_for(kS);
    EXPECT_EQ(*count, ":0\r\n");
}

// The first replica is never suspected, so no fence stops its write.
TEST_P(ThreeBackers, ALateWriteOfTheEarlierCoordinatorIsNotAcknowledged) {
    cluster_.net.stall(a_, b_, cluster_.events.now_us() + 5 * kS);
    cluster_.net.stall(a_, c_, cluster_.events.now_us() + 1400 * kMs);
    const Reply late = send(a_, kLane, "SET {t}late v");
    for (int step = 0; step < 180; ++step) {
        cluster_.run_for(10 * kMs);
        core(a_).unsettle_all();
    }
    ASSERT_TRUE(is_current(b_));
    ASSERT_EQ(core(c_).cells[kShard].keys, 1);
    ASSERT_EQ(core(b_).cells[kShard].keys, 0);
    EXPECT_NE(*late, kOk);
}

// With one coordinator, the second attempts all run on the node that sends them.
TEST_P(ThreeBackers, AFlushThatIsSentAgainIsAnsweredOnlyWhenItsFirstAttemptCanNoLongerRun) {
    ASSERT_EQ(ask(a_, "SET {t}k v"), kOk);
    cluster_.run_for(kS);
    cluster_.freeze(a_);
    const Reply flush = send(b_, kLane, "FLUSHDB");
    cluster_.run_for(1900 * kMs);
    EXPECT_EQ(ask(c_, "EXISTS {t}k"), ":0\r\n");
    EXPECT_EQ(*flush, "");
    cluster_.run_for(kS);
    EXPECT_EQ(*flush, kOk);
}

INSTANTIATE_TEST_SUITE_P(Backing, ThreeBackers, testing::Values("auto", "one"));

class FiveBackers : public BackedCluster {
  protected:
    FiveBackers() : BackedCluster(5) {}

    static constexpr std::array kAddedKeys = {"hash", "set", "zset", "list", "hll", "bloom", "stream"};

    void add_to_each_type(unsigned machine, const std::string& element) {
        for (std::string command :
             {"HSET {t}hash _ v", "SADD {t}set _", "ZADD {t}zset 1 _", "RPUSH {t}list _", "PFADD {t}hll _",
              "BF.ADD {t}bloom _", "XADD {t}stream * _ v"})
            ASSERT_THAT(ask(machine, command.replace(command.find('_'), 1, element)),
                        testing::Not(StartsWith("-")));
    }
    void expire_each_type(unsigned machine, const std::string& command = "EXPIREAT {t}_ 4000000000") {
        for (const std::string key : kAddedKeys)
            ASSERT_EQ(ask(machine, std::string(command).replace(command.find('_'), 1, key)), ":1\r\n");
    }
    /// The first replica and one other node are cut off, and the majority has replaced them.
    void split_off_first_replica() {
        cluster_.run_for(kS);
        split({a_, others_[0]});
        cluster_.run_for(5 * kS);
    }
    void heal() {
        cluster_.net.heal();
        settle();
    }
    void expect_expiry_of_each_type() {
        for (const std::string key : kAddedKeys) expect_everywhere("EXPIRETIME {t}" + key, ":4000000000\r\n");
    }
};

TEST_F(FiveBackers, OnlyOneSideGrantsALockWhileBothTakeBlindWrites) {
    ASSERT_EQ(ask(connect(a_), {"HSET {t}renewed f v", "EXPIRE {t}renewed 3"}), ":1\r\n:1\r\n");
    split({a_, others_[0]});
    cluster_.run_for(1500 * kMs);
    ASSERT_EQ(ask(b_, "PERSIST {t}renewed"), ":1\r\n");
    for (const std::string round : {"1", "2"}) {  // before and after the sides have declared each other down
        EXPECT_EQ(ask(b_, "SET {t}lock" + round + " b NX"), kOk);
        EXPECT_EQ(ask(b_, "INCR {t}id"), ":" + round + "\r\n");
        EXPECT_EQ(ask(b_, "XADD {t}log " + round + " by b"), bulk(round + "-0"));
        EXPECT_THAT(ask(a_, "XADD {t}log " + round + " by a"), StartsWith("-NOREPLICAS"));
        for (const unsigned machine : {a_, b_}) {
            EXPECT_EQ(ask(machine, "SET {t}plain v"), kOk);
            EXPECT_EQ(ask(machine, fmt::format("HSET {{t}}hash {}{} v", machine, round)), ":1\r\n");
            EXPECT_THAT(ask(machine, "RPUSH {t}list x"), StartsWith(":"));
        }
        for (const std::string& command :
             {"SET {t}lock" + round + " a NX", std::string("INCR {t}id"), std::string("HSET {t}renewed g w")})
            EXPECT_THAT(ask(a_, command), StartsWith("-NOREPLICAS")) << command;
    }
    cluster_.net.heal();
    settle();
    expect_everywhere("MGET {t}lock1 {t}lock2 {t}id", "*3\r\n" + bulk("b") + bulk("b") + bulk("2"));
    expect_everywhere("HLEN {t}hash", ":4\r\n");
    expect_everywhere("LLEN {t}list", ":4\r\n");
    expect_everywhere("HGET {t}renewed f", bulk("v"));
}

TEST_F(FiveBackers, AnAdditionOnASideWithoutTheKeyKeepsItsExpiry) {
    add_to_each_type(a_, "old");
    expire_each_type(a_);
    split(others_);
    cluster_.run_for(5 * kS);
    for (int i = 0; i < 200; ++i) add_to_each_type(others_[i % 2], std::to_string(i));  // enough for pages
    ASSERT_EQ(ask(others_[0], "HSET {t}new f v"), ":1\r\n");
    cluster_.net.heal();
    settle();
    for (const std::string element : {"last", "very-last"}) {
        expect_expiry_of_each_type();
        add_to_each_type(b_, element);
    }
    for (const char* const count :
         {"HLEN {t}hash", "SCARD {t}set", "ZCARD {t}zset", "LLEN {t}list", "XLEN {t}stream"})
        expect_everywhere(count, ":203\r\n");
    expect_everywhere("TTL {t}new", ":-1\r\n");
}

TEST_F(FiveBackers, AnAdditionToAStaleCopyOfAKeyKeepsItsExpiry) {
    add_to_each_type(a_, "old");
    expire_each_type(a_, "EXPIREAT {t}_ 5000000000");
    split_off_first_replica();
    expire_each_type(b_);
    add_to_each_type(a_, "new");
    heal();
    expect_expiry_of_each_type();
    expect_everywhere("PFCOUNT {t}hll", ":2\r\n");
}

TEST_F(FiveBackers, AnAdditionAtLevelOneKeepsTheExpiryAndTheString) {
    ASSERT_EQ(ask(connect(a_), {"SET {t}string v", "HSET {t}hash f v", "EXPIREAT {t}hash 4000000000"}),
              "+OK\r\n:1\r\n:1\r\n");
    split(others_);
    cluster_.run_for(10 * kS);
    ASSERT_EQ(ask(others_[0], "TORC.WITH W one SADD {t}string m"), ":1\r\n");
    ASSERT_EQ(ask(others_[0], "TORC.WITH W one HSET {t}hash g w"), ":1\r\n");
    heal();
    expect_everywhere("GET {t}string", bulk("v"));
    expect_everywhere("HLEN {t}hash", ":2\r\n");
    expect_everywhere("EXPIRETIME {t}hash", ":4000000000\r\n");
}

TEST_F(FiveBackers, AnAdditionKeepsTheIncrementsOfOtherFields) {
    ASSERT_EQ(ask(a_, "HSET {t}hash n 10"), ":1\r\n");
    split_off_first_replica();
    ASSERT_EQ(ask(b_, "HINCRBY {t}hash n 5"), ":15\r\n");
    heal();
    ASSERT_EQ(ask(a_, "HINCRBY {t}hash n 1"), ":16\r\n");
    split_off_first_replica();
    ASSERT_EQ(ask(a_, "HSET {t}hash f v"), ":1\r\n");
    ASSERT_EQ(ask(b_, "HSET {t}hash g v"), ":1\r\n");
    heal();
    expect_everywhere("HGET {t}hash n", bulk("16"));
}

/// The parameter is the number of elements before the split. Hundreds of them are kept in pages.
class StaleCopy : public FiveBackers, public testing::WithParamInterface<int> {
  protected:
    StaleCopy() {
        for (unsigned machine = 0; machine < cluster_.size(); ++machine) core(machine).least_paged = 2048;
        for (int i = 0; i < GetParam(); ++i) add_to_each_type(a_, fmt::format("old-element-number-{}", i));
    }
    const std::string old_ = "old-element-number-0";
};

TEST_P(StaleCopy, AnAdditionOutlivesAnEarlierExpiryThatItMissed) {
    split_off_first_replica();
    expire_each_type(b_, "EXPIRE {t}_ 1");
    cluster_.run_for(3 * kS);
    add_to_each_type(a_, "new");
    heal();
    for (const std::string key : kAddedKeys) expect_everywhere("TTL {t}" + key, ":-1\r\n");
    for (const char* const count : {"HLEN {t}hash", "SCARD {t}set", "ZCARD {t}zset", "LLEN {t}list",
                                    "XLEN {t}stream", "BF.EXISTS {t}bloom new"})
        expect_everywhere(count, ":1\r\n");
}

TEST_P(StaleCopy, AnAdditionEndsWithALaterExpiryThatItMissed) {
    split_off_first_replica();
    expire_each_type(b_, "EXPIRE {t}_ 20");
    add_to_each_type(a_, "new");
    cluster_.run_for(22 * kS);
    heal();
    for (const std::string key : kAddedKeys) expect_everywhere("EXISTS {t}" + key, ":0\r\n");
}

TEST_P(StaleCopy, AnAdditionThatChangesNothingThereOutlivesAnEarlierRemoval) {
    split_off_first_replica();
    ASSERT_EQ(ask(connect(b_), {"HSET {t}hash " + old_ + " other", "SREM {t}set " + old_,
                                "ZINCRBY {t}zset 4 " + old_, "DEL {t}hll {t}bloom"}),
              ":0\r\n:1\r\n" + bulk("5") + ":2\r\n");
    ASSERT_EQ(ask(b_, "ZREM {t}zset " + old_), ":1\r\n");
    add_to_each_type(a_, old_);
    heal();
    expect_everywhere("HGET {t}hash " + old_, bulk("v"));
    expect_everywhere("SISMEMBER {t}set " + old_, ":1\r\n");
    expect_everywhere("ZSCORE {t}zset " + old_, bulk("1"));
    expect_everywhere("EXISTS {t}hll", ":1\r\n");
    expect_everywhere("BF.EXISTS {t}bloom " + old_, ":1\r\n");
    expect_everywhere("SCARD {t}set", fmt::format(":{}\r\n", GetParam()));
}

// The small side has one replica at first, and then none. Its pushes repeat the element at the other end.
TEST_P(StaleCopy, APushLandsBeyondAllEarlierElements) {
    for (const std::vector<unsigned>& side : {std::vector{a_, others_[0]}, others_, others_}) {
        cluster_.run_for(kS);
        split(side);
        cluster_.run_for(5 * kS);
        ASSERT_THAT(ask(connect(b_), {"LPUSH {t}list a b c d", "RPUSH {t}list a b c d"}), StartsWith(":"));
        ASSERT_THAT(ask(side[0], "LPUSH {t}list " + old_), StartsWith(":"));
        ASSERT_THAT(ask(side[0], "RPUSH {t}list y z"), StartsWith(":"));
        ASSERT_THAT(ask(side[0], "LPUSH {t}list x"), StartsWith(":"));
        heal();
        expect_everywhere("LRANGE {t}list 0 2", "*3\r\n" + bulk("x") + bulk(old_) + bulk("d"));
        expect_everywhere("LRANGE {t}list -3 -1", "*3\r\n" + bulk("d") + bulk("y") + bulk("z"));
    }
}

TEST_P(StaleCopy, AWriteOnASideWithoutTheKeyReplacesOlderIncrementsAndExpiries) {
    ASSERT_EQ(ask(connect(a_), {"INCRBY {t}n 50", "SET {t}plain old", "SET {t}long old EX 4000000000",
                                "HINCRBY {t}hash n 50", "ZINCRBY {t}zset 50 n"}),
              ":50\r\n+OK\r\n+OK\r\n:50\r\n" + bulk("50"));
    split(others_);
    cluster_.run_for(5 * kS);
    ASSERT_EQ(ask(connect(others_[0]),
                  {"SET {t}n 7", "SET {t}plain new EXAT 4000000000", "SET {t}long new EXAT 4000000000",
                   "SET {t}set new EXAT 4000000000", "HSET {t}hash n 7", "ZADD {t}zset 7 n"}),
              "+OK\r\n+OK\r\n+OK\r\n+OK\r\n:1\r\n:1\r\n");
    heal();
    for (const std::string key : {"plain", "long", "set"}) {
        expect_everywhere("GET {t}" + key, bulk("new"));
        expect_everywhere("EXPIRETIME {t}" + key, ":4000000000\r\n");
    }
    for (const char* const sum : {"7", "8"}) {
        for (const char* const read : {"GET {t}n", "HGET {t}hash n", "ZSCORE {t}zset n"})
            expect_everywhere(read, bulk(sum));
        ask(connect(a_), {"INCR {t}n", "HINCRBY {t}hash n 1", "ZINCRBY {t}zset 1 n"});
    }
}

// In the following tests the first replica goes on coordinating, and the small side has no copy.
TEST_P(StaleCopy, LaterIncrementsCountOnTopOfAnOverwrite) {
    const std::vector<std::string> increments = {"INCRBY {t}n 5", "HINCRBY {t}hash n 5",
                                                 "HINCRBY {t}hash stored 5", "ZINCRBY {t}zset 5 n",
                                                 "ZINCRBY {t}zset 5 stored"};
    ASSERT_EQ(ask(connect(a_), {"HSET {t}hash stored 10", "ZADD {t}zset 10 stored"}), ":1\r\n:1\r\n");
    for (int split_number = 0; split_number < 2; ++split_number) {
        ask(connect(a_), increments);
        split(others_);
        while (!ask(others_[0], "SET {t}n 100").starts_with('+')) {
        }
        ASSERT_EQ(
            ask(connect(others_[0]), {"HSET {t}hash n 100 stored 100", "ZADD {t}zset 100 n 100 stored"}),
            ":2\r\n:2\r\n");
        for (int i = 0; i < 2; ++i) ask(connect(a_), increments);
        heal();
        for (const char* const read : {"GET {t}n", "HGET {t}hash n", "HGET {t}hash stored",
                                       "ZSCORE {t}zset n", "ZSCORE {t}zset stored"})
            expect_everywhere(read, bulk("110"));
        cluster_.run_for(5 * kS);
    }
}

TEST_P(StaleCopy, PushesOfBothSidesKeepTheirOrder) {
    split(others_);
    cluster_.run_for(5 * kS);
    const auto push = [this](unsigned machine, const std::string& front, const std::string& back) {
        cluster_.run_for(10 * kMs);
        ASSERT_THAT(ask(connect(machine), {"LPUSH {t}list " + front, "RPUSH {t}list " + back}),
                    StartsWith(":"));
    };
    push(others_[0], "1", "1");
    push(a_, old_, "2");
    push(others_[0], "3", "3");
    cluster_.net.heal();
    push(a_, "4", "4");
    settle();
    expect_everywhere("LRANGE {t}list 0 3", "*4\r\n" + bulk("4") + bulk("3") + bulk(old_) + bulk("1"));
    expect_everywhere("LRANGE {t}list -4 -1", "*4\r\n" + bulk("1") + bulk("2") + bulk("3") + bulk("4"));
}

TEST_P(StaleCopy, AnAdditionEndsWithAKeyThatIsThenWrittenAnew) {
    for (const std::vector<unsigned>& side : {std::vector{c_, others_[0]}, others_}) {
        split(side);
        cluster_.run_for(5 * kS);
        for (int i = 0; i < GetParam(); ++i)
            add_to_each_type(side[0], fmt::format("early-element-number-{}", i));
        expire_each_type(a_, "EXPIRE {t}_ 1");
        cluster_.run_for(2 * kS);
        for (int i = 0; i < GetParam(); ++i) add_to_each_type(a_, fmt::format("new-element-number-{}", i));
        const std::string distinct = ask(a_, "PFCOUNT {t}hll");
        expire_each_type(a_);
        heal();
        for (const char* const count :
             {"HLEN {t}hash", "SCARD {t}set", "ZCARD {t}zset", "LLEN {t}list", "XLEN {t}stream"})
            expect_everywhere(count, fmt::format(":{}\r\n", GetParam()));
        expect_everywhere("PFCOUNT {t}hll", distinct);
        expect_everywhere("BF.EXISTS {t}bloom early-element-number-0", ":0\r\n");
        expect_expiry_of_each_type();
        cluster_.run_for(5 * kS);
    }
}

TEST_P(StaleCopy, OnlyTheAdditionsAfterAnExpiryOutliveIt) {
    expire_each_type(a_, "EXPIRE {t}_ 20");
    split(others_);
    cluster_.run_for(5 * kS);
    add_to_each_type(others_[0], "early");
    cluster_.run_for(20 * kS);
    add_to_each_type(others_[1], "late");
    heal();
    expect_everywhere("PFCOUNT {t}hll", ":1\r\n");
    expect_everywhere("BF.EXISTS {t}bloom early", ":0\r\n");
    for (const char* const count :
         {"HLEN {t}hash", "SCARD {t}set", "ZCARD {t}zset", "LLEN {t}list", "XLEN {t}stream"})
        expect_everywhere(count, ":1\r\n");
    expect_everywhere("SISMEMBER {t}set late", ":1\r\n");
    expect_everywhere("BF.EXISTS {t}bloom late", ":1\r\n");
    for (const std::string key : kAddedKeys) expect_everywhere("TTL {t}" + key, ":-1\r\n");
}

TEST_P(StaleCopy, AnAdditionBringsNothingBackThatExpiredWhileNoSideCouldDeleteIt) {
    for (const bool writes_at_once : {false, true}) {
        expire_each_type(a_, "EXPIRE {t}_ 20");
        cluster_.run_for(kS);
        for (const unsigned replica : {a_, b_, c_}) split({replica});
        cluster_.run_for(6 * kS);
        add_to_each_type(others_[0], "early");
        cluster_.run_for(20 * kS);
        add_to_each_type(others_[0], "late");
        cluster_.net.heal();
        if (writes_at_once) {
            while (!ask(a_, "SREM {t}set absent").starts_with(':')) {
            }
            ASSERT_THAT(ask(a_, "SADD {t}set next"), StartsWith(":"));
        }
        settle();
        for (const char* const count :
             {"HLEN {t}hash", "ZCARD {t}zset", "LLEN {t}list", "XLEN {t}stream", "PFCOUNT {t}hll"})
            expect_everywhere(count, ":1\r\n");
        expect_everywhere("SCARD {t}set", writes_at_once ? ":2\r\n" : ":1\r\n");
        expect_everywhere("BF.MEXISTS {t}bloom late early " + old_, "*3\r\n:1\r\n:0\r\n:0\r\n");
        for (const std::string key : kAddedKeys) expect_everywhere("TTL {t}" + key, ":-1\r\n");
    }
}

TEST_P(StaleCopy, AnAdditionBringsNoDeletedItemsBack) {
    ASSERT_EQ(ask(connect(a_), {"BF.RESERVE {t}kept 0.001 5000", "BF.ADD {t}kept old"}), "+OK\r\n:1\r\n");
    split_off_first_replica();
    ASSERT_EQ(ask(b_, "DEL {t}hll {t}bloom"), ":2\r\n");
    for (const std::string item : {"x", "y"}) add_to_each_type(a_, item);
    ASSERT_EQ(ask(a_, "BF.MADD {t}kept old new"), "*2\r\n:0\r\n:1\r\n");
    heal();
    expect_everywhere("PFCOUNT {t}hll", ":2\r\n");
    expect_everywhere("BF.MEXISTS {t}bloom x y " + old_, "*3\r\n:1\r\n:1\r\n:0\r\n");
    expect_everywhere("BF.MADD {t}kept old new", "*2\r\n:0\r\n:0\r\n");
    expect_everywhere("BF.INFO {t}kept CAPACITY", "*1\r\n:5000\r\n");
}

INSTANTIATE_TEST_SUITE_P(Backing, StaleCopy, testing::Values(1, 300));

TEST_F(FiveBackers, AnAdditionOutlivesAnExpiryThatDoesNotApplyToIt) {
    ASSERT_EQ(ask(connect(a_), {"HSET {t}hash f v", "EXPIRE {t}hash 9000", "HEXPIRE {t}hash 20 FIELDS 1 f",
                                "SADD {t}persisted old", "EXPIRE {t}persisted 20", "SADD {t}deleted old",
                                "EXPIRE {t}deleted 20"}),
              ":1\r\n:1\r\n*1\r\n:1\r\n:1\r\n:1\r\n:1\r\n:1\r\n");
    split_off_first_replica();
    for (const std::string change : {"HSET {t}hash g v", "PERSIST {t}persisted", "SADD {t}persisted new",
                                     "DEL {t}deleted", "SADD {t}deleted new", "SADD {t}deleted next"})
        ASSERT_EQ(ask(a_, "TORC.WITH W one " + change), ":1\r\n") << change;
    cluster_.run_for(20 * kS);
    heal();
    expect_everywhere("HKEYS {t}hash", "*1\r\n" + bulk("g"));
    expect_everywhere("SISMEMBER {t}persisted new", ":1\r\n");
    expect_everywhere("SMISMEMBER {t}deleted new next", "*2\r\n:1\r\n:1\r\n");
}

TEST_F(FiveBackers, AFullFilterTakesNoBlindAddition) {
    ASSERT_EQ(ask(connect(a_), {"BF.RESERVE {t}bloom 0.001 2 NONSCALING", "BF.ADD {t}bloom a"}),
              "+OK\r\n:1\r\n");
    split_off_first_replica();
    EXPECT_EQ(ask(connect(a_), {"BF.ADD {t}bloom b", "BF.ADD {t}bloom c"}),
              ":1\r\n-ERR non scaling filter is full\r\n");
}

TEST_F(FiveBackers, AnAdditionToALargeFilterNeedsAMajority) {
    ASSERT_EQ(ask(a_, "BF.RESERVE {t}bloom 0.01 2000000"), kOk);
    split_off_first_replica();
    EXPECT_THAT(ask(a_, "BF.ADD {t}bloom x"), StartsWith("-NOREPLICAS"));
    EXPECT_EQ(ask(b_, "BF.ADD {t}bloom x"), ":1\r\n");
}

TEST_F(FiveBackers, OnlyTheLossOfTwoMembersCountsAsASplit) {
    const auto sees_split = [this] { return core(b_).split_began.load() != 0; };
    isolate(a_);
    cluster_.run_for(10 * kS);
    heal();
    EXPECT_FALSE(sees_split());
    split(others_);
    cluster_.run_for(450 * kMs);
    EXPECT_TRUE(sees_split());
    heal();
    EXPECT_TRUE(sees_split());
}

TEST_F(FiveBackers, ANodeThatRestartsCountsASplitWhoseHintsRemain) {
    split(others_);
    cluster_.run_for(5 * kS);
    add_to_each_type(others_[0], "x");
    cluster_.crash(c_);  // the hints stay until it has them
    cluster_.crash(b_);
    cluster_.net.heal();
    cluster_.run_for(5 * kS);
    ASSERT_TRUE(cluster_.start(b_));
    cluster_.run_for(3 * kS);
    EXPECT_NE(core(b_).split_began.load(), 0U);
}

TEST_F(FiveBackers, AnAdditionBringsNoItemsOfAnEarlierSplitBack) {
    add_to_each_type(a_, "old");
    for (const std::string item : {"first", "second"}) {
        split_off_first_replica();
        ASSERT_EQ(ask(b_, "DEL {t}hll {t}bloom"), ":2\r\n");
        add_to_each_type(a_, item);
        heal();
        expect_everywhere("PFCOUNT {t}hll", ":1\r\n");
    }
    expect_everywhere("BF.MEXISTS {t}bloom old first second", "*3\r\n:0\r\n:0\r\n:1\r\n");
}

TEST_F(FiveBackers, AnAdditionBringsNoDeletedItemsBackWhereTheLastWriteWins) {
    for (unsigned machine = 0; machine < cluster_.size(); ++machine)
        ASSERT_EQ(ask(machine, "CONFIG SET sibling-policy lww"), kOk);
    ASSERT_EQ(ask(connect(a_), {"PFADD {t}deleted a b", "PFADD {t}kept a b"}), ":1\r\n:1\r\n");
    split_off_first_replica();
    ASSERT_EQ(ask(b_, "DEL {t}deleted"), ":1\r\n");
    ASSERT_EQ(ask(connect(a_), {"PFADD {t}deleted c", "PFADD {t}kept c"}), ":1\r\n:1\r\n");
    heal();
    expect_everywhere("PFCOUNT {t}deleted", ":1\r\n");
    expect_everywhere("PFCOUNT {t}kept", ":3\r\n");
}

TEST_F(FiveBackers, AnAdditionOnASideWithoutTheKeyHidesNoOtherType) {
    ASSERT_EQ(ask(connect(a_), {"SET {t}string v", "INCR {t}counter", "HSET {t}hash f v",
                                "SET {t}gone v EX 1", "SET {t}replaced old EX 900"}),
              "+OK\r\n:1\r\n:1\r\n+OK\r\n+OK\r\n");
    split(others_);
    cluster_.run_for(5 * kS);
    for (const char* const addition :
         {"SADD {t}string m", "PFADD {t}counter m", "RPUSH {t}hash m", "SADD {t}gone m"})
        ASSERT_EQ(ask(others_[0], addition), ":1\r\n") << addition;
    ASSERT_THAT(ask(connect(others_[0]), {"MULTI", "SET {t}replaced new", "SADD {t}gone n", "EXEC"}),
                testing::EndsWith("+OK\r\n:1\r\n"));
    cluster_.net.heal();
    settle();
    expect_everywhere("MGET {t}string {t}counter {t}replaced",
                      "*3\r\n" + bulk("v") + bulk("1") + bulk("new"));
    expect_everywhere("HGET {t}hash f", bulk("v"));
    expect_everywhere("SCARD {t}gone", ":2\r\n");
    expect_everywhere("TTL {t}replaced", ":-1\r\n");
}

TEST_F(FiveBackers, ANodeThatReturnsMakesNoOtherCatchUp) {
    std::vector<uint64_t> unsettles;
    for (unsigned machine = 0; machine < 5; ++machine) unsettles.push_back(core(machine).unsettle_count());
    for (const int64_t cut_us : {2 * kS, 10 * kS}) {
        isolate(a_);
        cluster_.run_for(cut_us);
        cluster_.net.heal();
        settle();
        cluster_.run_for(5 * kS);
    }
    for (unsigned machine = 0; machine < 5; ++machine)
        EXPECT_EQ(core(machine).unsettle_count() != unsettles[machine], machine == a_) << machine;
}

/// Each node is a datacenter of its own, and coordinates all keys there.
class ThreeDatacenters : public BackedCluster {
  protected:
    ThreeDatacenters() : BackedCluster(3, "auto", 3) {}
};

TEST_F(ThreeDatacenters, KeysExpireOnlyAfterAMajorityWasRead) {
    ASSERT_EQ(ask(connect(a_), {"SET {t}renewed v EX 3", "SET {t}left v EX 3"}), "+OK\r\n+OK\r\n");
    isolate(a_);
    ASSERT_EQ(ask(b_, "PERSIST {t}renewed"), ":1\r\n");
    cluster_.run_for(4 * kS);
    cluster_.net.heal();
    settle();
    cluster_.run_for(5 * kS);
    expect_everywhere("GET {t}renewed", bulk("v"));
    for (const unsigned machine : {a_, b_, c_}) EXPECT_EQ(core(machine).cells[kShard].keys, 1);
}

}  // namespace backing_test_cc
}  // namespace
}  // namespace torc
