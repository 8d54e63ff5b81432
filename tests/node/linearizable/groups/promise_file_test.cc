// What a node concludes at its start from its promises, its stored positions and the way its last run ended.
#include "node/linearizable/groups/promise_file.h"

#include <gmock/gmock.h>

#include "sim/sim_disk.h"

namespace torc {
namespace {

class PromiseFiles : public testing::Test {
  protected:
    static constexpr GroupId kGroup = 7;
    static constexpr Term kTerm{3, 2, 0xa};

    PromiseFiles() { EXPECT_TRUE(disk.make_directory("/data")); }

    /// A run that has promised kTerm.
    void run_with(AckDurability durability) {
        ASSERT_TRUE(file().store({1, durability, {{kGroup, {kTerm, false, 4}}}}));
    }
    PromiseFile file() { return {disk, "/data"}; }
    GroupTable::Stored start(bool has_lost_records = false) {
        const auto groups = file().open(positions, has_lost_records, AckDurability::written);
        EXPECT_TRUE(groups);
        return groups ? groups->at(kGroup) : GroupTable::Stored{};
    }

    SimDisk disk;
    LoadedPositions positions{{{kGroup, 4, {kTerm, 9}, 500}, {kGroup, 4, {kTerm, 12}, 700}}, {}};
};

TEST_F(PromiseFiles, ANodeWithoutLinearizableKeysGetsNoFile) {
    positions = {};
    EXPECT_EQ(start().promise, Promise{});
    EXPECT_TRUE(file().note_clean_stop());
    EXPECT_FALSE(disk.exists("/data/cluster-promises"));
}

TEST_F(PromiseFiles, AKilledProcessKeepsItsPromiseAndItsHighestPosition) {
    run_with(AckDurability::written);
    disk.crash();
    const GroupTable::Stored stored = start();
    EXPECT_EQ(stored.promise, (Promise{kTerm, false, 4}));
    EXPECT_EQ(stored.last, (Position{kTerm, 12}));
    EXPECT_EQ(stored.time_ms, 700);
}

TEST_F(PromiseFiles, APowerLossMeansAmnesiaThatOutlastsFurtherRestarts) {
    run_with(AckDurability::written);
    disk.power_loss(1);
    EXPECT_TRUE(start().promise.is_amnesiac);
    ASSERT_TRUE(file().note_clean_stop());
    const GroupTable::Stored again = start();
    EXPECT_TRUE(again.promise.is_amnesiac);
    EXPECT_EQ(again.last, (Position{kTerm, 12}));
}

TEST_F(PromiseFiles, SyncedEntriesSurviveAPowerLoss) {
    run_with(AckDurability::synced);
    disk.power_loss(1);
    EXPECT_FALSE(start().promise.is_amnesiac);
}

TEST_F(PromiseFiles, ACleanStopCountsForTheNextStartOnly) {
    run_with(AckDurability::buffered);
    ASSERT_TRUE(file().note_clean_stop());
    disk.power_loss(1);
    EXPECT_FALSE(start().promise.is_amnesiac);
    disk.power_loss(2);
    EXPECT_TRUE(start().promise.is_amnesiac);
}

TEST_F(PromiseFiles, WithABufferedLogEvenAKillMeansAmnesia) {
    run_with(AckDurability::buffered);
    disk.crash();
    EXPECT_TRUE(start().promise.is_amnesiac);
}

TEST_F(PromiseFiles, ARunWithoutALogLeavesNoPosition) {
    run_with(AckDurability::unlogged);
    disk.crash();
    EXPECT_EQ(start().last, Position{});
}

TEST_F(PromiseFiles, LostRecordsVoidThePositionForGood) {
    run_with(AckDurability::synced);
    EXPECT_EQ(start(true).promise, (Promise{kTerm, true, 5}));
    EXPECT_EQ(start().last, Position{});
}

TEST_F(PromiseFiles, ABrokenOrUnreadablePositionGivesUpTheCopy) {
    const LoadedPositions sound = positions;
    const std::vector<LoadedPositions> damages = {
        {{{kGroup, 4, {kTerm, StoredPosition::kBroken}, 0}}, {}}, {{{kGroup, 5, {}, 0}}, {}}, {{}, {kGroup}}};
    for (const LoadedPositions& damage : damages) {
        run_with(AckDurability::synced);
        positions = damage;
        positions.records.insert(positions.records.end(), sound.records.begin(), sound.records.end());
        const GroupTable::Stored stored = start();
        EXPECT_TRUE(stored.promise.is_amnesiac);
        EXPECT_EQ(stored.last, Position{});
        EXPECT_GT(stored.promise.generation, 4U);
    }
}

TEST_F(PromiseFiles, PositionsWithoutTheFileAndADamagedFileAreRefused) {
    const auto missing = file().open(positions, false, AckDurability::written);
    ASSERT_FALSE(missing);
    EXPECT_THAT(missing.error().message, testing::HasSubstr("--cluster-replace"));
    run_with(AckDurability::written);
    disk.flip_bit("/data/cluster-promises", 30, 1);
    const auto damaged = file().open(positions, false, AckDurability::written);
    ASSERT_FALSE(damaged);
    EXPECT_EQ(damaged.error().kind, ErrorKind::corrupt);
}

TEST_F(PromiseFiles, AStartThatFailsAtAnyOperationLeavesTheAmnesiaToTheNext) {
    for (uint64_t n = 1;; ++n) {
        run_with(AckDurability::written);
        disk.power_loss(n);
        disk.fail_at(disk.operations() + n, ErrorKind::io, true);
        const bool has_started = file().open(positions, false, AckDurability::synced).has_value();
        disk.clear_faults();
        disk.power_loss(n);
        EXPECT_EQ(start().promise, (Promise{kTerm, true, 4})) << n;
        if (has_started) break;
    }
}

}  // namespace
}  // namespace torc
