#include "sim/leaderless_transactions.h"

#include <gtest/gtest.h>

#include <vector>

#include "base/io/log.h"
#include "sim/linearizable_trial.h"
#include "verify/linearizability.h"

namespace torc {
namespace {

class LeaderlessTransactions : public testing::Test {
  protected:
    /// Each request takes 10 microseconds, and uses the keys 0 and 1.
    void add(std::string_view kind, int64_t value, verify::RequestResult result) {
        const verify::ClientRequest request{.kind = history_.model().find(kind), .value = value, .second = 1};
        const size_t index = history_.invoke(request, {}, now_us_);
        history_.complete(index, std::move(result), now_us_ + 9);
        now_us_ += 10;
    }
    static verify::RequestResult applied(verify::Numbers reply) {
        return {verify::Effect::applied, std::move(reply)};
    }
    bool may_end_with(verify::Numbers state) {
        const int64_t healed_us = now_us_;
        add("read-all", 0, applied(std::move(state)));
        return lost_transaction(history_, healed_us).empty();
    }
    bool is_serializable(const std::vector<SimPeriod>& healthy) const {
        return verify::check_linearizable(healthy_part(history_, healthy)).verdict ==
               verify::Verdict::linearizable;
    }

    verify::KeyHistory history_{verify::kAccountsModel, "k"};
    int64_t now_us_ = 0;
};

TEST_F(LeaderlessTransactions, OnlyATransferInDoubtMayBeAppliedInPartOrTwice) {
    add("transfer", 5, applied({-5, 5}));
    EXPECT_TRUE(may_end_with({-5, 5, verify::kNil, verify::kNil}));
    EXPECT_FALSE(may_end_with({-5, verify::kNil, verify::kNil, verify::kNil}));
    add("transfer", 1, {});
    EXPECT_TRUE(may_end_with({-5, 7, verify::kNil, verify::kNil}));
    EXPECT_FALSE(may_end_with({-5, 8, verify::kNil, verify::kNil}));
}

TEST_F(LeaderlessTransactions, AnAcknowledgedElementStaysUntilItMayHaveBeenPopped) {
    history_ = {verify::kListsModel, "k"};
    add("append-two", 7, applied({1, 1}));
    EXPECT_TRUE(may_end_with({7, 0, 7, 0, 0}));
    EXPECT_FALSE(may_end_with({0, 7, 0, 0}));
    add("pop", 8, applied({7}));
    EXPECT_TRUE(may_end_with({0, 7, 0, 0}));
    EXPECT_FALSE(may_end_with({0, 0, 0}));
    add("pop", 9, {});
    EXPECT_TRUE(may_end_with({0, 0, 0}));
}

TEST_F(LeaderlessTransactions, ALostUpdateCountsOnlyWhileTheRingIsHealthy) {
    add("transfer", 5, applied({-5, 5}));
    add("transfer", 1, applied({-1, 1}));
    EXPECT_FALSE(is_serializable({{0, 100}}));
    EXPECT_TRUE(is_serializable({{0, 15}}));
    EXPECT_TRUE(is_serializable({{5, 100}}));
}

TEST_F(LeaderlessTransactions, ARingWithoutFaultsPassesTheTrial) {
    set_log_level(LogLevel::nothing);
    const TrialReport report = run_linearizable_trial(
        {.seed = 2, .seconds = 2, .faults = false, .transactions = true}, CheckedLevel::quorum);
    set_log_level(LogLevel::notice);
    EXPECT_EQ(report.wrong, std::vector<std::string>());
    EXPECT_GT(report.histories, 2u);
}

}  // namespace
}  // namespace torc
