#include "transaction/lock_table.h"

#include <gtest/gtest.h>

namespace torc {
namespace {

class LockTables : public testing::Test {
  protected:
    /// An attempt with a lower number is older. Its primary shard is another.
    static ShardStep lock(uint64_t number, const std::string& key) {
        return {.kind = StepKind::lock,
                .attempt = {1, number},
                .keys = {{key}},
                .age = {0, number},
                .primary = 9};
    }
    StepStatus stage(uint64_t part) {
        return table_.run({.kind = StepKind::stage, .attempt = {1, 1}, .keys = {{"a"}}, .cursor = part}, 0)
            .status;
    }
    bool is_locked(std::string_view key) const {
        return table_.is_locked(std::array{lock_hash(key)}, is_lapsed_);
    }

    HashValue fields_{""};
    std::optional<uint64_t> part_without_cell_;
    LockTable table_{fields_, [this](const StagedPart& part) { return part.number != part_without_cell_; }};
    LockTable::IsLapsed is_lapsed_ = [](const AttemptId&) { return false; };
};

TEST_F(LockTables, OnlyAnOlderAttemptOrOneWithoutLocksWaits) {
    table_.run(lock(5, "a"), 0);
    EXPECT_EQ(table_.judge(lock(6, "b"), is_lapsed_), LockVerdict::free);
    EXPECT_EQ(table_.judge(lock(4, "a"), is_lapsed_), LockVerdict::wait);
    ShardStep younger = lock(6, "a");
    EXPECT_EQ(table_.judge(younger, is_lapsed_), LockVerdict::give_way);
    younger.is_first_lock = true;
    EXPECT_EQ(table_.judge(younger, is_lapsed_), LockVerdict::wait);
    EXPECT_EQ(table_.judge(younger, [](const AttemptId&) { return true; }), LockVerdict::free);
}

TEST_F(LockTables, TheGateHoldsBackOnlyThoseThatWantIt) {
    const auto gate = [](uint64_t number) {
        return ShardStep{
            .kind = StepKind::lock, .attempt = {1, number}, .takes_gate = true, .is_first_lock = true};
    };
    table_.run(gate(1), 0);
    EXPECT_FALSE(is_locked("a"));
    table_.run(lock(1, "a"), 0);
    EXPECT_EQ(table_.judge(gate(2), is_lapsed_), LockVerdict::wait);
    EXPECT_EQ(table_.judge(lock(2, "b"), is_lapsed_), LockVerdict::free);
}

TEST_F(LockTables, PartsAreAppliedInOrderUnderALockThatDoesNotLapse) {
    EXPECT_EQ(stage(0), StepStatus::absent);
    table_.run(lock(1, "a"), 0);
    for (const uint64_t number : {256, 0, 1}) stage(number);
    is_lapsed_ = [](const AttemptId&) { return true; };
    for (const uint64_t number : {0, 1, 256}) {
        EXPECT_TRUE(is_locked("a"));
        const StepReply reply = table_.run({.kind = StepKind::apply, .attempt = {1, 1}, .keys = {{"a"}}}, 0);
        EXPECT_EQ(reply.cursor == 0, number == 256);
        ASSERT_EQ(table_.erased_parts().size(), 1U);
        EXPECT_EQ(table_.erased_parts().front().number, number);
    }
    EXPECT_TRUE(fields_.empty());
}

TEST_F(LockTables, ThePartsOfAnAbortedAttemptGoAFewAtATimeAndOnlyWithTheirCells) {
    table_.run(lock(1, "a"), 0);
    for (uint64_t number = 0; number < 70; ++number) stage(number);
    const ShardStep drop{.kind = StepKind::drop_parts, .attempt = {1, 1}};
    table_.run(drop, 0);
    EXPECT_EQ(table_.parts_of({1, 1}).size(), 70U);
    table_.run({.kind = StepKind::apply, .attempt = {1, 1}}, 0);
    EXPECT_FALSE(is_locked("a"));
    EXPECT_EQ(table_.leftovers().size(), 1U);
    part_without_cell_ = 3;
    for (const size_t left : {6, 1, 1}) {
        table_.run(drop, 0);
        EXPECT_EQ(table_.parts_of({1, 1}).size(), left);
    }
    part_without_cell_.reset();
    table_.run(drop, 0);
    EXPECT_TRUE(fields_.empty());
}

TEST_F(LockTables, ManyKeysLockTheWholeShardOnceOthersHaveLeft) {
    for (size_t i = 0; i < AttemptLock::kMaxKeys; ++i) table_.run(lock(1, std::to_string(i)), 0);
    EXPECT_TRUE(is_locked("0"));
    EXPECT_FALSE(is_locked("other"));
    table_.run(lock(2, "other"), 0);
    EXPECT_EQ(table_.judge(lock(1, "one more"), is_lapsed_), LockVerdict::wait);
    table_.run({.kind = StepKind::apply, .attempt = {1, 2}}, 0);
    table_.run(lock(1, "one more"), 0);
    EXPECT_TRUE(is_locked("other"));
}

TEST_F(LockTables, AFullTableTakesNoFurtherAttempt) {
    for (size_t i = 1; i <= LockTable::kMaxAttempts; ++i) table_.run(lock(i, std::to_string(i)), 0);
    EXPECT_EQ(table_.judge(lock(0, "free"), is_lapsed_), LockVerdict::wait);
    EXPECT_EQ(table_.judge(lock(1, "free"), is_lapsed_), LockVerdict::free);
}

TEST_F(LockTables, AFirstLockThatComesAfterRecoveryIsRefused) {
    const ShardStep step = lock(1, "a");
    EXPECT_EQ(table_.run({.kind = StepKind::resolve, .attempt = step.attempt}, 0).status, StepStatus::absent);
    EXPECT_EQ(table_.run(step, 0).status, StepStatus::aborted);
    EXPECT_FALSE(is_locked("a"));
    table_.run({.kind = StepKind::forget, .attempt = step.attempt}, 0);
    EXPECT_TRUE(fields_.empty());
}

TEST_F(LockTables, AnAbortedAttemptGetsNoFurtherLock) {
    ShardStep step = lock(1, "a");
    table_.run(step, 0);
    EXPECT_EQ(table_.run({.kind = StepKind::resolve, .attempt = step.attempt}, 0).status,
              StepStatus::aborted);
    step.extends = true;
    EXPECT_EQ(table_.run(step, 0).status, StepStatus::aborted);
    table_.run({.kind = StepKind::forget, .attempt = step.attempt}, 0);
    EXPECT_EQ(table_.run(step, 0).status, StepStatus::absent);
    EXPECT_TRUE(fields_.empty());
}

}  // namespace
}  // namespace torc
