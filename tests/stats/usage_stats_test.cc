#include "stats/usage_stats.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/config/config.h"
#include "commands/command_table.h"

namespace torc {
namespace {

using ::testing::ElementsAre;

TEST(FrequentKeys, FindsALateHeavyKeyAmongManyInBoundedMemoryAndNeverOvercounts) {
    FrequentKeys frequent;
    for (int i = 0; i < 10'000; ++i) {
        frequent.add(std::to_string(i), 10);
        if (i >= 5000 && i % 10 == 0) frequent.add("heavy", 1);
    }
    std::vector<HotKey> all;
    frequent.append_to(all);
    EXPECT_LE(all.size(), FrequentKeys::kCapacity);
    EXPECT_THAT(heaviest_keys(all, 1), ElementsAre(HotKey{"heavy", 500}));
    EXPECT_EQ(heaviest_keys(all, 2).back().weight, 10U);
}

TEST(FrequentKeys, CutsLongKeys) {
    FrequentKeys frequent;
    frequent.add(std::string(100'000, 'k'), 1);
    std::vector<HotKey> all;
    frequent.append_to(all);
    EXPECT_THAT(all, ElementsAre(HotKey{std::string(FrequentKeys::kMaxKeyBytes, 'k'), 1}));
}

class UsageStatsTest : public ::testing::Test {
  protected:
    void configure(const std::vector<std::string>& directives) {
        ASSERT_TRUE(config_.load(directives));
        usage_.configure(config_);
    }
    /// A command of 100 ns, with a request of 31 bytes and a reply of 9.
    void use(unsigned thread, const std::vector<UsedKey>& keys) {
        usage_.record_keys(thread, {*CommandTable::instance().find("mget"), {}, 100, 31, 9}, keys);
    }
    HotKeyReport report(int64_t now_ms) { return hot_keys_.report(now_ms).value_or(HotKeyReport()); }

    Config config_;
    CpuFacts cpu_;
    UsageStats usage_{2, [this] { return cpu_; }};
    HotKeysView& hot_keys_ = usage_.hot_keys();
    HotKeyOptions options_{true, true, 10, 0, 1, {}};
};

TEST_F(UsageStatsTest, HotKeysOfAllThreadsAreMergedUntilTheDurationEnds) {
    configure({});
    options_.duration_ms = 1000;
    ASSERT_TRUE(hot_keys_.start(options_, 5000));
    EXPECT_EQ(usage_.min_bytes(), 0U);
    EXPECT_FALSE(hot_keys_.start(options_, 5999));
    EXPECT_FALSE(hot_keys_.reset(5999));
    use(0, {{"a", 1}});
    use(1, {{"b", 2}, {"a", 1}});
    cpu_.user = 0.5;
    usage_.on_timer(6000);
    EXPECT_EQ(usage_.min_bytes(), 1048576U);
    use(0, {{"late", 1}});
    cpu_.user = 9;
    EXPECT_THAT(report(9000).by_ns, ElementsAre(HotKey{"a", 150}, HotKey{"b", 50}));
    EXPECT_THAT(report(9000).by_bytes, ElementsAre(HotKey{"a", 60}, HotKey{"b", 20}));
    EXPECT_EQ(report(9000).duration_ms, 1000);
    EXPECT_EQ(report(9000).cpu_user_ms, 500);
    EXPECT_FALSE(hot_keys_.stop(9000));
    EXPECT_TRUE(hot_keys_.reset(9000));
    EXPECT_FALSE(hot_keys_.report(9000));
}

TEST_F(UsageStatsTest, SlotsAndSamplingNarrowWhatHotKeysCounts) {
    options_.slots = {1};
    options_.sample_ratio = 4;
    ASSERT_TRUE(hot_keys_.start(options_, 0));
    for (int i = 0; i < 1000; ++i) use(0, {{"a", 1}, {"b", 2}});
    const HotKeyTotals totals = report(1).totals;
    EXPECT_EQ(totals.all.bytes, 40'000U);
    EXPECT_EQ(totals.selected.bytes, 20'000U);
    EXPECT_THAT(totals.sampled.bytes, ::testing::AllOf(::testing::Gt(4000U), ::testing::Lt(6000U)));
    EXPECT_THAT(report(1).by_bytes, ElementsAre(HotKey{"a", totals.sampled.bytes}));
}

TEST_F(UsageStatsTest, ASlotGetsTheChosenMetricsExactly) {
    configure({"--cluster-enabled", "yes", "--cluster-slot-stats-enabled", "NET", "unknown"});
    use(0, {{"a", 7}, {"b", 7}, {"c", 7}});
    EXPECT_EQ(usage_.slot_use(7).ns, 0U);
    EXPECT_EQ(usage_.slot_use(7).bytes_in, 31U);
    EXPECT_EQ(usage_.slot_use(7).bytes_out, 9U);
    usage_.reset_slots();
    EXPECT_EQ(usage_.slot_use(7).bytes_in, 0U);
}

TEST_F(UsageStatsTest, ALargeRequestIsLoggedWithoutItsSecrets) {
    configure({"--commandlog-request-larger-than", "31", "--commandlog-reply-larger-than", "-1"});
    const ClientState client;
    for (const std::string_view password : {"0123456789", "012345678"}) {
        const std::vector<std::string_view> args{"auth", password};
        usage_.record_sizes({*CommandTable::instance().find("auth"), args, 1, request_size(args), 99}, client,
                            0);
    }
    const auto entries = usage_.large_requests().newest(10);
    ASSERT_EQ(entries.size(), 1U);
    EXPECT_EQ(entries[0].amount, 31);
    EXPECT_THAT(entries[0].words, ElementsAre("auth", "(redacted)"));
    EXPECT_EQ(usage_.large_replies().size(), 0U);
}

}  // namespace
}  // namespace torc
