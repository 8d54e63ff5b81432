// A cluster node whose cells are in tables: its counts, trees and due times.
#include "keyspace/cells/shard_tally.h"

#include <fmt/format.h>

#include "base/random/rng.h"
#include "tests/node/cell_recount.h"
#include "tests/node/cluster_fixture.h"

namespace torc {
namespace {

class CellsInTables : public ClusterFixture {
  protected:
    static constexpr int kKeys = 60;

    void begin(std::vector<std::string> directives = {}) {
        directives.insert(directives.end(), {"--tombstone-horizon", "60"});
        start_cluster({}, std::move(directives), 1);
    }
    void crash_and_begin(std::vector<std::string> directives = {}) {
        stop_cluster(false);
        begin(std::move(directives));
    }
    Store& store() { return *node->core().store; }
    void merge() { ASSERT_TRUE(store().merge_all(true)); }
    ShardCells& counts() { return core().cells[shard_of_key("{t}")]; }
    size_t noted_dues() {
        const ShardDues& dues = core().dues[shard_of_key("{t}")];
        return dues.expiries.size() + dues.tombstones.size();
    }
    void pass_seconds(int seconds) {
        for (int i = 0; i < seconds * 2; ++i) pass_ms(500);
    }
    /// Runs the command for the keys [first, end).
    void run(std::string_view command, int first, int end) {
        Connection& client = connect();
        for (int i = first; i < end; ++i)
            ASSERT_FALSE(
                client(fmt::format(fmt::runtime(command), fmt::format("{{t}}{}", i))).starts_with('-'));
    }
};

TEST_F(CellsInTables, CountsAndTreesEqualARecountAfterACrash) {
    begin();
    run("SET {} value", 0, kKeys);
    run("DEL {}", 0, 10);
    run("EXPIRE {} 1000", 10, 20);
    merge();
    run("SET {} again", 5, 15);
    run("DEL {}", 15, 25);
    run("SET {} new", kKeys, kKeys + 5);
    crash_and_begin();
    EXPECT_EQ(counts().keys, kKeys - 10);
    expect_recount(store(), core());
}

TEST_F(CellsInTables, AStartDoesNotReadTheBlocks) {
    begin();
    Rng rng(1);
    for (int i = 0; i < kKeys; ++i) {
        std::string value;
        while (value.size() < 4000) value += fmt::format("{:x}", rng.next());
        run("SET {} " + value, i, i + 1);
    }
    merge();
    const uint64_t root = core().forest.root(shard_of_key("{t}"));
    stop_cluster();
    const std::string directory = config->text("dir");
    const auto names = disk->list(directory);
    ASSERT_TRUE(names);
    for (const std::string& name : *names)
        if (name.ends_with(".table")) disk->flip_bit(directory + "/" + name, 10'000, 0);
    begin();
    EXPECT_FALSE(store().is_table_damaged(shard_of_key("{t}")));
    EXPECT_EQ(counts().keys, kKeys);
    EXPECT_EQ(core().forest.root(shard_of_key("{t}")), root);
}

TEST_F(CellsInTables, OtherReplicationFactorsMoveKeysToTheirOwnTree) {
    begin();
    run("SET {} value", 0, kKeys);
    merge();
    const ShardId shard = shard_of_key("{t}");
    const uint64_t root = core().forest.root(shard);
    for (int round = 0; round < 2; ++round) {  // the second start uses a summary with two trees
        crash_and_begin({"--key-policy", "{t}1", "replication-factor=1"});
        EXPECT_EQ(core().placement.kind(1)->amounts[shard].cells, 11 + round);
        if (round == 0) {
            EXPECT_EQ(core().forest.root(shard) ^ core().forest_of(1).root(shard), root);
        }
        run("SET {} value", 100, 101);
        merge();
    }
}

TEST_F(CellsInTables, DueTimesTakeNoMemoryUntilTheyCome) {
    begin();
    pass_ms(100);
    run("SET {} value EX 20", 0, kKeys);
    run("DEL {}", 0, 10);
    EXPECT_EQ(noted_dues(), size_t{kKeys});
    merge();
    run("PERSIST {}", 10, 15);
    pass_seconds(2);
    EXPECT_EQ(noted_dues(), 0u);
    pass_seconds(25);
    EXPECT_EQ(counts().keys, 5);
    EXPECT_EQ(counts().tombstones, kKeys - 5);
    merge();
    crash_and_begin();
    EXPECT_EQ(noted_dues(), 0u);
    clock.advance_ms(60'000);
    pass_seconds(20);
    EXPECT_EQ(counts().tombstones, 0);
    expect_recount(store(), core());
}

TEST_F(CellsInTables, AMalformedSummaryIsRefused) {
    begin();
    std::string cell;
    write_value(cell, {}, {1, 1}, "value", kNoExpiry);
    ShardTally tally(core().placement);
    tally.add(0, "key", CellView::of_valid(cell));
    const std::string summary = tally.summary();
    EXPECT_TRUE(ShardTally(core().placement).read_summary(summary));
    for (const size_t size : {size_t{0}, size_t{20}, summary.size() - 1})
        EXPECT_FALSE(ShardTally(core().placement).read_summary(summary.substr(0, size))) << size;
}

}  // namespace
}  // namespace torc
