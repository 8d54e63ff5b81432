// SCAN through a load balancer: the number of calls and the size of the replies follow COUNT, and no key is
// missed.
#include <fmt/format.h>
#include <gmock/gmock.h>

#include <set>

#include "cluster/wire/scan_cursor.h"
#include "keyspace/cluster_state/shard_plan.h"
#include "node/local/core/node_core.h"
#include "resp/reply_tree.h"
#include "tests/sim/cluster_fixture.h"

namespace torc {
namespace {

class ClusterScans : public SimClusterFixture {
  protected:
    struct Scan {
        std::string cursor = "0";
        std::multiset<std::string> keys;
        size_t calls = 0, largest_page = 0;
    };

    explicit ClusterScans(std::vector<std::string> founder_directives = {})
        : SimClusterFixture({.anti_entropy_seconds = 600,
                             .varies_paging = false,
                             .directives = {"--scrub-rate", "0"},
                             .founder_directives = std::move(founder_directives)}) {}

    ReplyTree call(unsigned machine, const std::string& line) {
        const Reply bytes = send(machine, 1, line);
        ReplyTree reply;
        for (int ms = 0; ms < 30'000 && parse_reply(*bytes, reply) == 0; ++ms) cluster_.run_for(kMs);
        EXPECT_NE(reply.kind, '-') << line << ": " << reply.text;
        return reply;
    }
    void add_keys(const std::string& prefix, int count) {
        std::string line = "MSET";
        for (int i = 0; i < count; ++i) line += " " + *keys_.insert(prefix + std::to_string(i)) + " 1";
        call(0, line);
    }
    /// Each call goes to the next machine that is up.
    void step(Scan& scan, int count, std::string_view command = "SCAN") {
        do {
            turn_ = (turn_ + 1) % static_cast<unsigned>(cluster_.size());
        } while (!cluster_.machine(turn_).serves());
        const ReplyTree page = call(turn_, fmt::format("{} {} COUNT {}", command, scan.cursor, count));
        scan.cursor = page.items.at(0).text;
        for (const ReplyTree& key : page.items.at(1).items) scan.keys.insert(key.text);
        scan.largest_page = std::max(scan.largest_page, page.items[1].items.size());
        ++scan.calls;
    }
    Scan scan_all(int count, std::string_view command = "SCAN") {
        Scan scan;
        do {
            step(scan, count, command);
        } while (scan.cursor != "0" && scan.calls < 2000);
        EXPECT_EQ(scan.keys, keys_);
        return scan;
    }
    unsigned holder_of_tag() {
        const NodeId id = shown_owner(*core(0).topology(), core(0), shard_of(key_slot("t")));
        unsigned machine = 0;
        while (cluster_.machine(machine).id != id) ++machine;
        return machine;
    }
    void expect_count_to_be_honoured() {
        EXPECT_EQ(scan_all(10).calls, 1U);
        add_keys("k", 50);
        EXPECT_EQ(scan_all(1000).calls, 1U);
        EXPECT_THAT(scan_all(10).calls, testing::AllOf(testing::Ge(4U), testing::Le(8U)));
        add_keys("{t}", 400);
        EXPECT_LE(scan_all(20).largest_page, 80U);
        ASSERT_TRUE(cluster_.machine(holder_of_tag()).process->node().core().store->merge_all(true));
        EXPECT_LE(scan_all(20).largest_page, 80U);
    }
    void expect_scan_to_survive_a_failover() {
        Scan scan;
        do {
            step(scan, 20);
        } while (scan.keys.size() < 200 && scan.cursor != "0");
        ASSERT_NE(ScanCursor::decode(std::stoull(scan.cursor)).position, 0U);
        cluster_.crash(holder_of_tag());
        cluster_.run_for(5 * kS);
        while (scan.cursor != "0" && scan.calls < 2000) step(scan, 20);
        EXPECT_TRUE(std::ranges::includes(scan.keys, keys_));
        EXPECT_LE(scan.largest_page, 80U);
    }

    std::multiset<std::string> keys_;
    unsigned turn_ = 0;
};

TEST_F(ClusterScans, AShardedRingHonoursCount) {
    form(4);
    expect_count_to_be_honoured();
    expect_scan_to_survive_a_failover();
}

TEST_F(ClusterScans, ASlotIsReturnedWholeWhereAPositionWouldNotDo) {
    form(2);
    add_keys("{t}", 400);
    EXPECT_LE(scan_all(20, "CLUSTERSCAN").largest_page, 80U);
    Scan scan;
    step(scan, 20);
    ScanCursor twice_moved = ScanCursor::decode(std::stoull(scan.cursor));
    twice_moved.replica ^= 1;
    twice_moved.is_restarted = true;
    scan.cursor = std::to_string(twice_moved.encode());
    step(scan, 20);
    EXPECT_EQ(scan.largest_page, 400U);

    // After its restart the node can't know whether the other member is of an older release.
    cluster_.run_for(2 * kS);
    for (const unsigned machine : {0U, 1U}) cluster_.crash(machine);
    ASSERT_TRUE(cluster_.start(0));
    cluster_.run_for(8 * kS);
    call(0, "CONFIG SET read-consistency one");
    EXPECT_EQ(scan_all(20).largest_page, 400U);
}

TEST_F(ClusterScans, RestartsChangeNoTag) {
    form(2);
    add_keys("{t}", 400);
    Scan scan;
    while (scan.keys.empty() && scan.calls < 2000) step(scan, 20);
    const ScanCursor cursor = ScanCursor::decode(std::stoull(scan.cursor));
    ASSERT_NE(cursor.position, 0U);
    EXPECT_EQ(cursor.replica / kMaxRingMembers, ring(0).epoch);
    EXPECT_EQ(ring(0).members.at(cursor.replica % kMaxRingMembers).id, cluster_.machine(holder_of_tag()).id);
    cluster_.run_for(2 * kS);
    for (const unsigned machine : {0U, 1U}) cluster_.crash(machine);
    for (const unsigned machine : {0U, 1U}) ASSERT_TRUE(cluster_.start(machine));
    cluster_.run_for(10 * kS);
    while (scan.cursor != "0" && scan.calls < 2000) step(scan, 20);
    EXPECT_EQ(scan.keys, keys_);
}

class LinearizableScans : public ClusterScans {
  protected:
    LinearizableScans() : ClusterScans({"--cluster-linearizable", "yes", "--cluster-coordinators", "one"}) {}
};

TEST_F(LinearizableScans, OneLeaderHonoursCount) {
    form(3);
    expect_count_to_be_honoured();
    expect_scan_to_survive_a_failover();
}

class ScansOfOneCoordinator : public ClusterScans {
  protected:
    ScansOfOneCoordinator() : ClusterScans({"--cluster-coordinators", "one"}) {}
};

TEST_F(ScansOfOneCoordinator, ThePrimarysShareIsAllKeysWhileItCatchesUp) {
    form(2);
    add_keys("k", 50);
    const unsigned primary = holder_of_tag();
    for (const unsigned machine : {0U, 1U}) call(machine, "CONFIG SET cluster-keyspace-scope node");
    EXPECT_EQ(call(1 - primary, "DBSIZE").number(), 0);
    core(primary).unsettle_all();
    EXPECT_EQ(call(primary, "DBSIZE").number(), 50);
}

}  // namespace
}  // namespace torc
