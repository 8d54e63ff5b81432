#include "engine/format/loss_mark.h"

#include <gtest/gtest.h>

#include "engine/check/directory_repair.h"
#include "tests/engine/test_directory.h"

namespace torc {
namespace {

/// A value in one segment, and its deletion in the next, which isn't written yet.
struct LossMark : testing::Test {
    LossMark() {
        data.put("k", "old");
        data.seal();
        data.put("before", "x");
        deletion = data.erase("k").offset;
        data.put("behind", "x");
    }
    bool is_marked() { return data.disk.exists(path_in(TestDirectory::kPath, kLossMarkName)); }
    void repair() {
        data.close();
        const auto files = read_directory(data.disk, TestDirectory::kPath).value();
        const auto check = check_directory(data.disk, files, {}).value();
        ASSERT_TRUE(repair_directory(data.disk, TestDirectory::kPath, files, check, 99));
    }

    TestDirectory data;
    uint64_t deletion = 0;
};

TEST_F(LossMark, IsNotLeftForAHintFile) {
    data.disk.flip_bit(data.hint_path(data.seal()), 20, 0);
    repair();
    EXPECT_FALSE(data.contents().contains("0/k"));
    EXPECT_FALSE(is_marked());
}

TEST_F(LossMark, IsLeftByARepairThatGivesUpASegment) {
    ASSERT_TRUE(data.disk.remove(data.segment_path(data.seal())));
    repair();
    EXPECT_TRUE(is_marked());
}

TEST_F(LossMark, IsLeftWhenAGapIsSealed) {
    const uint64_t id = data.leave_open();
    data.disk.flip_bit(data.segment_path(id), deletion, 0);
    ASSERT_TRUE(data.writer().seal(id));
    EXPECT_LT(read_loss_mark(data.disk, TestDirectory::kPath).value(), kUnplacedLoss);
}

TEST_F(LossMark, KeepsTheLowestLsn) {
    EXPECT_EQ(read_loss_mark(data.disk, TestDirectory::kPath), std::nullopt);
    for (const auto& [marked, kept] : {std::pair<Lsn, Lsn>(kUnplacedLoss, kUnplacedLoss),
                                       {20, 20},
                                       {30, 20},
                                       {kUnplacedLoss, 20},
                                       {0, 0}}) {
        ASSERT_TRUE(mark_loss(data.disk, TestDirectory::kPath, marked));
        EXPECT_EQ(read_loss_mark(data.disk, TestDirectory::kPath), kept);
    }
}

TEST_F(LossMark, IsLeftWhenHintsAreMadeOfHalfASegment) {
    const uint64_t id = data.seal();
    ASSERT_TRUE(data.disk.remove(data.hint_path(id)));
    ASSERT_TRUE(data.disk.open(data.segment_path(id), true).value()->truncate(deletion));
    EXPECT_TRUE(data.contents().contains("0/k"));
    EXPECT_TRUE(is_marked());
}

}  // namespace
}  // namespace torc
