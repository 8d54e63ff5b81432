// Commands on keys that they don't name: no failed read and no partial copy may pass for "no such keys".
#include <fmt/format.h>
#include <gmock/gmock.h>

#include "engine/table/table.h"
#include "keyspace/cluster_state/shard_plan.h"
#include "node/linearizable/state_transfer/slot_keys.h"
#include "node/local/core/node_core.h"
#include "node/peers/cell_feed/cell_snapshot.h"
#include "resp/reply_tree.h"
#include "tests/keyspace/walks/failed_reads.h"
#include "tests/sim/cluster_fixture.h"

namespace torc {
namespace {

class ClusterWalks : public SimClusterFixture {
  protected:
    using Names = std::set<std::string>;

    explicit ClusterWalks(std::vector<std::string> founder_directives = {},
                          std::vector<std::string> directives = {"--scrub-rate", "0"})
        : SimClusterFixture({.anti_entropy_seconds = 600,
                             .varies_paging = false,
                             .directives = std::move(directives),
                             .founder_directives = std::move(founder_directives)}) {}

    bool run_until(const std::function<bool()>& is_done) {
        for (int step = 0; step < 3000 && !is_done(); ++step) cluster_.run_for(10 * kMs);
        return is_done();
    }
    std::string call(unsigned machine, const std::string& lines) {
        constexpr std::string_view kEnd = "$3\r\nend\r\n";
        const Reply reply = send(machine, 1, lines + "\r\nECHO end");
        EXPECT_TRUE(run_until([&] { return reply->ends_with(kEnd); })) << lines;
        return reply->substr(0, reply->rfind(kEnd));
    }
    void form_without_transactions(unsigned count) {
        form(count);
        ASSERT_EQ(call(0, "TORC.RING COORDINATORS ALL"), "+OK\r\n");
        cluster_.run_for(2 * kS);
    }
    /// Returns the replies of all steps, or the first error.
    std::string scan(unsigned machine) {
        std::string replies, cursor = "0";
        do {
            std::string reply = call(machine, "SCAN " + cursor + " COUNT 100000");
            if (reply.starts_with('-')) return reply;
            cursor = reply_tree(reply).items.at(0).text;
            replies += reply;
        } while (cursor != "0");
        return replies;
    }
    Store& store(unsigned machine) { return *cluster_.machine(machine).process->node().core().store; }
    SimDisk& disk(unsigned machine) { return *cluster_.machine(machine).disk; }

    /// SORT's reply for twelve names with this prefix, which are spread over many slots unless it has a tag.
    std::string add_sorted_names(const std::string& prefix) {
        std::string reply = "*12\r\n";
        for (int i = 10; i < 22; ++i) {
            call(0, fmt::format("LPUSH {0}ids {1}\r\nSET {0}name:{1} {1}", prefix, i));
            reply += fmt::format("$2\r\n{}\r\n", i);
        }
        return reply;
    }
};

TEST_F(ClusterWalks, AShardedRingRefusesWhatNoCopyCanAnswer) {
    form_without_transactions(5);
    add_sorted_names("");
    const std::string sorted = add_sorted_names("{t}");
    for (const char* const command :
         {"SORT ids GET name:*", "SORT_RO ids BY name:*", "SORT {t}ids GET {t}name:* STORE elsewhere",
          "MULTI\r\nSORT ids GET name:*\r\nEXEC",
          "EVAL \"return redis.call('SORT', 'ids', 'BY', 'name:*')\" 1 ids"})
        EXPECT_THAT(call(1, command), testing::HasSubstr("-CROSSSLOT A BY or GET pattern")) << command;
    for (unsigned machine = 0; machine < 5; ++machine)
        EXPECT_EQ(call(machine, "SORT {t}ids BY {t}name:* GET {t}name:*"), sorted);
    EXPECT_EQ(call(1, "SORT ids BY nosort DESC GET #"), sorted);
    EXPECT_EQ(call(1, "SORT ids GET {t}name:* STORE {t}out\r\nLRANGE {t}out 0 -1"), ":12\r\n" + sorted);

    // The other nodes don't know yet that this one has given up its shards.
    core(2).unsettle_all();
    EXPECT_EQ(call(2, "DBSIZE"), ":27\r\n");

    for (unsigned machine = 2; machine < 5; ++machine) cluster_.crash(machine);
    ASSERT_TRUE(run_until([&] { return call(0, "DBSIZE").starts_with("-NOREPLICAS no replica"); }));
    EXPECT_THAT(scan(0), testing::StartsWith("-NOREPLICAS"));
    EXPECT_THAT(call(0, "FLUSHALL"), testing::StartsWith("-NOREPLICAS no replica"));
}

TEST_F(ClusterWalks, WalksWaitForAReplicaThatIsInSync) {
    form(3);
    cluster_.crash(0);
    cluster_.run_for(10 * kS);
    for (int i = 0; i < 60; ++i) ASSERT_EQ(call(1, fmt::format("SET k{} 1", i)), "+OK\r\n");
    cluster_.run_for(2 * kS);
    for (unsigned machine = 1; machine < 3; ++machine) cluster_.crash(machine);
    for (unsigned machine = 0; machine < 3; ++machine) ASSERT_TRUE(cluster_.start(machine));
    ASSERT_TRUE(run_until([this] { return core(0).gathered(); }));
    const Reply size = send(0, 1, "DBSIZE");
    std::string keys;
    run_until([&] {
        if (!keys.starts_with('*')) keys = call(0, "KEYS *");
        return keys.starts_with('*');
    });
    EXPECT_THAT(keys, testing::StartsWith("*60\r\n"));
    EXPECT_TRUE(run_until([&] { return *size == ":60\r\n"; })) << *size;
}

// The node returns without its latest writes, before any other node has suspected it.
TEST_F(ClusterWalks, AWalkThatWaitsForARestartingNodeMissesNoKey) {
    form_without_transactions(4);
    std::string sets = "PING";
    for (int i = 0; i < 60; ++i) sets += fmt::format("\r\nSET k{} 1", i);
    call(1, sets);
    cluster_.power_loss(3);
    cluster_.run_for(20 * kMs);
    const Reply size = send(0, 1, "DBSIZE"), keys = send(1, 1, "KEYS *"),
                page = send(2, 1, "SCAN 0 COUNT 999");
    cluster_.run_for(20 * kMs);
    ASSERT_TRUE(cluster_.start(3));
    ASSERT_TRUE(run_until([&] { return !size->empty() && !keys->empty() && !page->empty(); }));
    EXPECT_EQ(*size, ":60\r\n");
    EXPECT_THAT(*keys, testing::StartsWith("*60\r\n"));
    EXPECT_THAT(reply_tree(*page).items.at(1).items, testing::SizeIs(60));
}

TEST_F(ClusterWalks, AWalkThatArrivesAfterAMoveMissesNoKey) {
    form_without_transactions(3);
    std::string sets = "PING";
    for (int i = 0; i < 600; ++i) sets += fmt::format("\r\nSET k{} 1", i);
    call(1, sets);
    cluster_.add_machine();
    cluster_.machine(3).seeds = cluster_.machine(1).seeds;
    ASSERT_TRUE(cluster_.start(3));
    const auto has_joined = [this] { return core(0).topology()->ring->owned(cluster_.machine(3).id).any(); };
    ASSERT_TRUE(
        run_until([this] { return core(0).topology()->ring->next_owned(cluster_.machine(3).id).any(); }));
    Reply size, keys, page;
    for (int step = 0; step < 600 && !has_joined(); ++step) {
        cluster_.net.stall(0, 1, cluster_.events.now_us() + 1500 * kMs);
        size = send(0, 1, "DBSIZE"), keys = send(0, 1, "KEYS k*"), page = send(0, 1, "SCAN 0 COUNT 100000");
        cluster_.run_for(50 * kMs);
    }
    ASSERT_TRUE(has_joined() && size->empty());
    ASSERT_TRUE(run_until([&] { return !size->empty() && !keys->empty() && !page->empty(); }));
    EXPECT_EQ(*size, ":600\r\n");
    EXPECT_THAT(*keys, testing::StartsWith("*600\r\n"));
    const ReplyTree scanned = reply_tree(*page);
    EXPECT_TRUE(scanned.items.at(0).text != "0" || scanned.items.at(1).items.size() == 600);
}

TEST_F(ClusterWalks, OtherReplicasAnswerForANodeThatHasJustFailed) {
    form_without_transactions(5);
    std::string sets = "PING";
    for (int i = 0; i < 60; ++i) sets += fmt::format("\r\nSET k{} 1", i);
    call(1, sets);
    cluster_.crash(4);
    const Reply keys = send(1, 1, "KEYS k*"), any = send(2, 1, "RANDOMKEY");
    EXPECT_EQ(call(0, "DBSIZE"), ":60\r\n");
    ASSERT_TRUE(run_until([&] { return !keys->empty() && !any->empty(); }));
    EXPECT_THAT(*keys, testing::StartsWith("*60\r\n"));
    EXPECT_THAT(*any, testing::HasSubstr("\r\nk"));
    ASSERT_TRUE(cluster_.start(4));
    cluster_.run_for(15 * kS);
    cluster_.freeze(3);
    EXPECT_EQ(call(0, "DBSIZE"), ":60\r\n");
    cluster_.crash(4);  // some shards have one replica left
    EXPECT_THAT(call(0, "DBSIZE"), testing::StartsWith("-NOREPLICAS"));
}

TEST_F(ClusterWalks, OtherReplicasAnswerForANodeWhoseDiskHasJustFilled) {
    form_without_transactions(3);
    add_sorted_names("");
    cluster_.net.stall(0, 2, cluster_.events.now_us() + 300 * kMs);
    const Reply size = send(0, 1, "DBSIZE");
    disk(2).fail_at(disk(2).operations() + 1, ErrorKind::no_space, true);
    send(1, 1, "SET name:10 new");
    ASSERT_TRUE(run_until([&] { return !size->empty(); }));
    EXPECT_EQ(*size, ":13\r\n");
}

/// A coordinator fails after it has acknowledged writes that only the third replica has received.
class WalksAfterFailover : public ClusterWalks {
  protected:
    void fail_over(const std::string& coordinators) {
        form(3);
        ASSERT_EQ(call(0, "TORC.RING COORDINATORS " + coordinators), "+OK\r\n");
        cluster_.run_for(5 * kS);
        const auto owners = core(0).topology()->ring->owners(shard_of(key_slot("t")));
        for (unsigned machine = 0; machine < 3; ++machine) {
            const NodeId id = cluster_.machine(machine).id;
            (id == owners[0] ? first_ : id == owners[1] ? second_ : third_) = machine;
        }
        ASSERT_EQ(call(first_, "SET {t}deleted 1"), "+OK\r\n");
        cluster_.run_for(kS);
        fail_after("DEL {t}deleted\r\nMSET {t}a 1 {t}b 1", ":1\r\n+OK\r\n");
    }
    void fail_after(const std::string& writes, const std::string& replies) {
        cluster_.net.set_relaying(false);
        cluster_.net.cut(first_, second_, true);
        ASSERT_EQ(call(first_, writes), replies);
        cluster_.net.break_links(first_, second_);
        cluster_.crash(first_);
        cluster_.net.heal();
    }
    void fill_disk(unsigned machine, uint64_t free_bytes = 0) {
        disk(machine).set_capacity(disk(machine).used_bytes() + free_bytes);
        cluster_.machine(machine).process->node().maintenance_step();
    }
    void restart_first() {
        ASSERT_TRUE(cluster_.start(first_));
        cluster_.run_for(15 * kS);
    }
    void store_large_values(int count) {
        for (int i = 0; i < count; ++i)
            ASSERT_EQ(call(second_, fmt::format("SET large{} {}", i, std::string(50'000, 'v'))), "+OK\r\n");
    }
    int64_t keys_on_second() { return core(second_).cells[shard_of(key_slot("t"))].keys; }
    static auto has_the_acknowledged_keys() {
        using testing::HasSubstr;
        return testing::AllOf(HasSubstr("{t}a"), HasSubstr("{t}b"), testing::Not(HasSubstr("deleted")));
    }

    unsigned first_ = 0, second_ = 0, third_ = 0;
};

TEST_F(WalksAfterFailover, KeysHasThemAtOnce) {
    fail_over("ALL");
    ASSERT_EQ(keys_on_second(), 1);
    EXPECT_THAT(call(third_, "KEYS *"), has_the_acknowledged_keys());
}

TEST_F(WalksAfterFailover, AScanOnTheFallbackCoordinatorHasThem) {
    do_without_backing();
    fail_over("ONE");
    cluster_.run_for(5 * kS);
    ASSERT_EQ(keys_on_second(), 1);
    EXPECT_THAT(scan(second_), has_the_acknowledged_keys());
}

TEST_F(WalksAfterFailover, AForwardedScanHasThem) {
    fail_over("ONE");
    EXPECT_THAT(scan(third_), has_the_acknowledged_keys());
}

TEST_F(WalksAfterFailover, DbsizeCountsThemAfterEachFailover) {
    do_without_backing();
    fail_over("ALL");
    EXPECT_EQ(call(second_, "DBSIZE"), ":2\r\n");
    restart_first();
    fail_after("SET {t}c 1", "+OK\r\n");
    cluster_.run_for(5 * kS);
    ASSERT_EQ(keys_on_second(), 2);
    EXPECT_EQ(call(second_, "DBSIZE"), ":3\r\n");
}

TEST_F(WalksAfterFailover, AFlushDeletesThemAlthoughTheComparisonIsSlow) {
    fail_over("ONE");
    cluster_.run_for(5 * kS);
    cluster_.net.set_clog(third_, second_, 150 * kMs);
    EXPECT_EQ(call(second_, "FLUSHALL"), "+OK\r\n");
    EXPECT_EQ(call(third_, "EXISTS {t}a {t}b"), ":0\r\n");
}

TEST_F(WalksAfterFailover, AForwardedCountWaitsForASlowComparison) {
    fail_over("ONE");
    cluster_.run_for(5 * kS);
    cluster_.net.set_clog(third_, second_, 150 * kMs);
    EXPECT_EQ(call(third_, "DBSIZE"), ":2\r\n");
}

TEST_F(WalksAfterFailover, AStalledComparisonGivesErrorsUntilItGoesOn) {
    do_without_backing();
    fail_over("ONE");
    cluster_.run_for(5 * kS);
    disk(second_).fail_at(disk(second_).operations() + 1, ErrorKind::io, true);
    disk(third_).fail_at(disk(third_).operations() + 1, ErrorKind::io, true);
    send(second_, 2, "SET failing 1");
    cluster_.run_for(5 * kS);
    EXPECT_THAT(call(third_, "DBSIZE"), testing::StartsWith("-TRYAGAIN"));
    EXPECT_THAT(call(third_, "FLUSHALL"), testing::StartsWith("-"));
    for (const unsigned machine : {second_, third_}) disk(machine).clear_faults();
    cluster_.run_for(10 * kS);
    EXPECT_THAT(call(third_, "KEYS *"), has_the_acknowledged_keys());
}

TEST_F(WalksAfterFailover, KeysHasThemIfTheFailedNodeReturnsWithAFullDisk) {
    do_without_backing();
    fail_over("ONE");
    disk(first_).set_capacity(disk(first_).used_bytes() + 30'000);
    cluster_.net.stall(first_, second_,
                       cluster_.events.now_us() + 4 * kS);  // until it has noticed the full disk
    ASSERT_TRUE(cluster_.start(first_));
    fill_disk(first_);
    cluster_.run_for(5 * kS);
    ASSERT_EQ(keys_on_second(), 1);
    EXPECT_THAT(call(third_, "KEYS *"), has_the_acknowledged_keys());
}

TEST_F(WalksAfterFailover, AFullReplicaNeedNotCatchUp) {
    fail_over("ONE");
    restart_first();
    fill_disk(third_);
    store_large_values(40);
    cluster_.crash(first_);
    cluster_.run_for(5 * kS);
    EXPECT_EQ(call(third_, "DBSIZE"), ":42\r\n");
    EXPECT_EQ(call(third_, "FLUSHALL"), "+OK\r\n");
}

TEST_F(WalksAfterFailover, AFullCoordinatorBorrowsSpaceForThem) {
    do_without_backing();
    fail_over("ONE");
    cluster_.run_for(5 * kS);
    store_large_values(40);
    for (const unsigned machine : {third_, second_}) {
        fill_disk(machine, 60'000);
        cluster_.run_for(kS);
    }
    ASSERT_THAT(call(second_, "SET new 1"), testing::StartsWith("-MISCONF"));
    ASSERT_EQ(keys_on_second(), 1);
    EXPECT_THAT(call(third_, "KEYS *"), has_the_acknowledged_keys());
    EXPECT_EQ(call(third_, "FLUSHALL\r\nEXISTS {t}a"), "+OK\r\n:0\r\n");
}

TEST_F(WalksAfterFailover, ABackedCoordinatorFetchesThemWithoutBeingAsked) {
    fail_over("ONE");
    cluster_.run_for(2 * kS);
    EXPECT_EQ(keys_on_second(), 2);
    EXPECT_THAT(scan(second_), has_the_acknowledged_keys());
}

TEST_F(WalksAfterFailover, AFullCoordinatorFetchesThemToo) {
    fail_over("ONE");
    restart_first();
    store_large_values(40);
    fail_after("SET {t}c 1", "+OK\r\n");
    for (const unsigned machine : {third_, second_}) fill_disk(machine, 60'000);
    ASSERT_EQ(keys_on_second(), 2);
    cluster_.run_for(3 * kS);
    ASSERT_THAT(call(second_, "SET new 1"), testing::StartsWith("-MISCONF"));
    EXPECT_THAT(call(third_, "KEYS *"), testing::HasSubstr("{t}c"));
    EXPECT_EQ(call(third_, "FLUSHALL\r\nEXISTS {t}c"), "+OK\r\n:0\r\n");
}

/// The parameters are the choice of coordinators, and the milliseconds by which the fallback coordinator's
/// writes reach the returning node late.
class WalksDuringHandover : public WalksAfterFailover,
                            public testing::WithParamInterface<std::tuple<std::string, int>> {
  protected:
    /// Unlike call(), returns before a late write can arrive.
    std::string ask_third(const std::string& line) {
        const Reply reply = send(third_, 1, line);
        for (int step = 0; step < 100'000 && reply->empty(); ++step) cluster_.run_for(100);
        return *reply;
    }
};

TEST_P(WalksDuringHandover, DbsizeCountsEveryAcknowledgedKey) {
    const auto& [coordinators, delay_ms] = GetParam();
    fail_over(coordinators);
    cluster_.run_for(5 * kS);
    ASSERT_TRUE(cluster_.start(first_));
    cluster_.net.set_clog(second_, first_, delay_ms * kMs);
    for (int keys = 3, since_handover = 0; since_handover < 50; ++keys) {
        ASSERT_LT(keys, 20'000);
        ASSERT_EQ(ask_third(fmt::format("SET {{t}}{} 1", keys - 1)), "+OK\r\n");
        ASSERT_EQ(ask_third("DBSIZE"), fmt::format(":{}\r\n", keys));
        if (core(first_).taken(shard_of(key_slot("t")))) ++since_handover;
    }
}

INSTANTIATE_TEST_SUITE_P(Delays, WalksDuringHandover,
                         testing::Combine(testing::Values("ONE", "ALL"), testing::Values(5, 15, 30)));

TEST_F(ClusterWalks, KeysOfOtherNodesStayUntilTheCommandHasRun) {
    form_without_transactions(4);
    std::string adds = "PING", sources;
    for (int i = 0; i < 300; ++i) {
        adds += fmt::format("\r\nSADD set{0} {0}", i);
        sources += fmt::format(" set{}", i);
    }
    call(0, adds);
    EXPECT_THAT(call(0, "SUNION" + sources), testing::StartsWith("*300\r\n"));
    EXPECT_EQ(call(1, "SUNIONSTORE all" + sources), ":300\r\n");
    EXPECT_TRUE(run_until([this] {
        uint64_t copies = 0;
        for (unsigned machine = 0; machine < 4; ++machine) copies += store(machine).db_size(0);
        return copies == uint64_t{301} * 3;
    }));
}

TEST_F(ClusterWalks, SortAcrossSlotsWorksWhereEveryNodeHasEveryKey) {
    form(3);
    const std::string sorted = add_sorted_names("");
    const auto set_coordinators = [this](const std::string& choice) {
        ASSERT_EQ(call(0, "TORC.RING COORDINATORS " + choice), "+OK\r\n");
        cluster_.run_for(kS);
        ASSERT_TRUE(run_until([this] { return cluster_.is_quiet(); }));
    };
    for (const char* const command :
         {"SORT ids GET name:*", "EVAL \"return redis.call('SORT', 'ids', 'BY', 'name:*')\" 1 ids"}) {
        set_coordinators("ALL");
        EXPECT_EQ(call(1, command), sorted);
        set_coordinators("AUTO");
        EXPECT_EQ(call(1, "SORT {t}none GET {t}*"), "*0\r\n");
        EXPECT_FALSE(core(1).topology()->ring->traits().has_one_coordinator);
        EXPECT_EQ(call(1, command), sorted);
        EXPECT_TRUE(core(1).topology()->ring->traits().has_one_coordinator);
    }
}

TEST_F(ClusterWalks, ALargeFlushGoesInStepsAndBeforeTheClientsNextWrite) {
    form(2);
    for (int tag = 0; tag < 64; ++tag)
        call(0,
             fmt::format("EVAL \"for i = 1, 200 do redis.call('SET', KEYS[1] .. i, 1) end\" 1 {{{}}}", tag));
    const auto count_keys = [this] {
        int64_t keys = 0;
        for (ShardId shard = 0; shard < kShards; ++shard) keys += core(0).cells[shard].by_db.keys(0);
        return keys;
    };
    const int64_t all = count_keys();
    const Reply reply = send(0, 1, "FLUSHALL\r\nSET later 1");
    for (int us = 0; us < 100'000 && count_keys() == all; ++us) cluster_.run_for(1);
    EXPECT_GT(count_keys(), all / 2);
    EXPECT_TRUE(run_until([&] { return *reply == "+OK\r\n+OK\r\n"; })) << *reply;
    EXPECT_EQ(count_keys(), 1);
}

class PartialCopies : public ClusterWalks {
  protected:
    PartialCopies()
        : ClusterWalks({"--cluster-coordinators", "one"}, {"--key-policy", "page: replication-factor=1"}) {
        form(3);
        call(0, "SET page:1 1\r\nSET user:1 1");
        while (cluster_.machine(first_).id != core(0).topology()->ring->owners(0)[0]) ++first_;
        cluster_.crash(first_);
        cluster_.run_for(5 * kS);
    }
    void expect_walks_to_fail(unsigned machine, const std::string& error) {
        for (const char* const command :
             {"KEYS *", "KEYS page:1*", "SCAN 0 MATCH p*", "DBSIZE", "RANDOMKEY", "FLUSHALL",
              "MULTI\r\nDBSIZE\r\nEXEC", "EVAL \"return redis.call('KEYS', '*')\" 0"})
            EXPECT_THAT(call(machine, command), testing::HasSubstr(error)) << command;
    }

    unsigned first_ = 0;
};

TEST_F(PartialCopies, WalksFailIfTheyMayMatchKeysWhoseHoldersAreDown) {
    const unsigned machine = (first_ + 1) % 3;
    expect_walks_to_fail(machine, "NOREPLICAS too few replicas of some keys");
    for (const char* const command : {"KEYS user:*", "SCAN 0 COUNT 100 MATCH u*", "READONLY\r\nKEYS *"})
        EXPECT_THAT(call(machine, command), testing::EndsWith("*1\r\n$6\r\nuser:1\r\n")) << command;
    ASSERT_TRUE(cluster_.start(first_));
    cluster_.run_for(kS);
    EXPECT_EQ(call(machine, "DBSIZE"), ":2\r\n");
}

TEST_F(PartialCopies, WalksFailOnALoneReplicaThatIsBehind) {
    ASSERT_EQ(call((first_ + 1) % 3, "SET user:2 1"), "+OK\r\n");
    for (const unsigned other : {1U, 2U}) cluster_.crash((first_ + other) % 3);
    ASSERT_TRUE(cluster_.start(first_));
    cluster_.run_for(6 * kS);
    expect_walks_to_fail(first_, "NOREPLICAS");
    EXPECT_EQ(call(first_, "READONLY\r\nDBSIZE"), "+OK\r\n:2\r\n");
}

/// The parameter says whether the keys are linearizable. One node coordinates or leads all of them.
class FailedClusterReads : public ClusterWalks, public testing::WithParamInterface<bool> {
  protected:
    FailedClusterReads()
        : ClusterWalks(
              {"--cluster-coordinators", "one", "--cluster-linearizable", GetParam() ? "yes" : "no"}) {}
    void SetUp() override { form(3); }

    unsigned coordinator() {
        const NodeId id = shown_owner(*core(0).topology(), core(0), shard_of(slot_));
        unsigned machine = 0;
        while (cluster_.machine(machine).id != id) ++machine;
        return machine;
    }
    bool copies_are_equal() {
        for (ShardId shard = 0; shard < kShards; ++shard)
            for (unsigned machine = 1; machine < 3; ++machine)
                if (core(machine).forest.root(shard) != core(0).forest.root(shard)) return false;
        return cluster_.is_quiet();
    }
    void await_equal_copies() {
        ASSERT_TRUE(run_until([this] { return copies_are_equal(); }));
    }
    /// Writes all keys again, so that no cache has them, and moves them to disk on every node.
    void fill() {
        ASSERT_TRUE(run_until([this] { return call(0, "MSET {a}table 1 {b}table 1") == "+OK\r\n"; }));
        await_equal_copies();
        for (unsigned machine = 0; machine < 3; ++machine) ASSERT_TRUE(store(machine).merge_all(true));
        ASSERT_EQ(call(0, "SET {a}log 1"), "+OK\r\n");
        await_equal_copies();
        for (unsigned machine = 0; machine < 3; ++machine) unload_to_log(store(machine), "{a}log");
    }
    /// Calls `walk` with the coordinator's n-th read failing, for every n. It returns false after an error.
    void for_each_read(const std::function<bool(unsigned coordinator)>& walk) {
        for (uint64_t n = 1; n < 50; ++n) {
            SCOPED_TRACE(n);
            ASSERT_NO_FATAL_FAILURE(fill());
            const unsigned machine = coordinator();
            const FailingRead read(disk(machine), n);
            const bool is_done = walk(machine);
            if (read.has_failed()) continue;
            EXPECT_TRUE(is_done);
            EXPECT_GT(n, 1U);
            return;
        }
        FAIL() << "the reads don't end";
    }
    static bool lists(const std::string& reply, const Names& names) {
        if (reply.starts_with('-') || reply.contains("\n-")) return false;
        EXPECT_EQ(tagged_names(reply), names) << reply;
        return true;
    }

    const SlotId slot_ = key_slot("a");
    const Names all_{"{a}table", "{a}log", "{b}table"};
};

TEST_P(FailedClusterReads, WalksAreWholeOrFail) {
    for (const char* const command : {"KEYS *", "MULTI\r\nKEYS *\r\nEXEC"})
        for_each_read([&](unsigned) { return lists(call(1, command), all_); });
    for_each_read([&](unsigned) { return lists(scan(1), all_); });
    for_each_read([&](unsigned machine) {
        return lists(call(machine, fmt::format("CLUSTER GETKEYSINSLOT {} 9", slot_)), {"{a}table", "{a}log"});
    });
    for_each_read([&](unsigned) {
        const std::string reply = call(1, "RANDOMKEY");
        EXPECT_NE(reply, "$-1\r\n");
        return reply.starts_with('$');
    });
    for_each_read([&](unsigned machine) {
        const GroupCopy copy{store(machine), core(machine), core(machine).topology()->ring, [] { FAIL(); }};
        const auto keys = list_slot_keys(copy, slot_, kAllLeaves);
        EXPECT_TRUE(!keys || keys->size() == (GetParam() ? 2U : 0U));
        return keys.has_value();
    });
    for (const char* const command : {"FLUSHALL", "EVAL \"return redis.call('FLUSHDB')\" 0"})
        for_each_read([&](unsigned machine) {
            const bool is_done = call(1, command) == "+OK\r\n";
            disk(machine).clear_faults();
            await_equal_copies();
            EXPECT_EQ(call(1, "DBSIZE") == ":0\r\n", is_done) << command;
            return is_done;
        });
}

TEST_P(FailedClusterReads, ASnapshotForRedisReplicasIsWholeOrFails) {
    for_each_read([&](unsigned machine) {
        const std::atomic<int64_t> max_bytes{1 << 20};
        const auto journal = std::make_unique<ChangeJournal>(max_bytes);
        RdbWriter out([](std::string_view) { return Result<void>(); });
        CellSnapshot snapshot(store(machine), *core(machine).snapshots, *journal, out, {});
        Result<bool> has_more = true;
        while (has_more.value_or(false)) has_more = snapshot.step();
        EXPECT_TRUE(has_more ? out.keys() == all_.size() : has_more.error().kind == ErrorKind::io);
        return has_more.has_value();
    });
}

TEST_P(FailedClusterReads, AReplicaCatchesUpThroughAFailedRead) {
    for_each_read([&](unsigned machine) {
        // Only anti-entropy or a state transfer can restore the keys of a lost table.
        const unsigned replica = (machine + 1) % 3;
        const uint64_t table = store(replica).table_reader(shard_of(slot_))->id();
        cluster_.crash(replica);
        EXPECT_TRUE(disk(replica).remove("/data/" + table_file_name(table)));
        EXPECT_TRUE(cluster_.start(replica));
        cluster_.run_for(kS);
        EXPECT_TRUE(run_until([&] { return !store(replica).is_table_damaged(shard_of(slot_)); }));
        await_equal_copies();
        return lists(call(replica, fmt::format("CLUSTER GETKEYSINSLOT {} 9", slot_)), {"{a}table", "{a}log"});
    });
}

TEST_P(FailedClusterReads, AWalkOverADamagedBlockFailsUntilItIsRepaired) {
    fill();
    const unsigned machine = coordinator();
    disk(machine).flip_bit("/data/" + table_file_name(store(machine).table_reader(shard_of(slot_))->id()), 80,
                           0);
    EXPECT_THAT(call(1, "KEYS *"), testing::StartsWith("-CORRUPT"));
    EXPECT_TRUE(run_until([&] { return lists(call(1, "KEYS *"), all_); }));
}

TEST_P(FailedClusterReads, AWalkOverADamagedNameFailsUntilItIsRepaired) {
    fill();
    const unsigned machine = coordinator();
    const std::vector<std::string> files = disk(machine).list("/data").value();
    for (const std::string& file : files) {
        const size_t at = read_file(disk(machine), "/data/" + file).value_or("").rfind("{a}log");
        if (at != std::string::npos) disk(machine).flip_bit("/data/" + file, at + 4, 0);
    }
    EXPECT_THAT(call(1, "KEYS *"), testing::StartsWith("-CORRUPT"));
    EXPECT_TRUE(run_until([&] { return lists(scan(1), all_); }));
    cluster_.run_for(kS);
    await_equal_copies();
    EXPECT_TRUE(
        lists(call(machine, fmt::format("CLUSTER GETKEYSINSLOT {} 9", slot_)), {"{a}table", "{a}log"}));
    EXPECT_EQ(call(machine, "DBSIZE\r\nGET {a}log"), ":3\r\n$1\r\n1\r\n");
    EXPECT_EQ(call(machine, "FLUSHALL\r\nKEYS *"), "+OK\r\n*0\r\n");
}

INSTANTIATE_TEST_SUITE_P(Levels, FailedClusterReads, testing::Bool());

}  // namespace
}  // namespace torc
