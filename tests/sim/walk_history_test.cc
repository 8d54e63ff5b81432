#include "sim/walk_history.h"

#include <gtest/gtest.h>

#include "requests_fixture.h"

namespace torc {
namespace {

class WalkHistories : public testing::Test {
  protected:
    WalkHistories() {
        history_.keys["old"].write = {0, 10 * kMs};
        history_.keys["new"].write = {500 * kMs, 510 * kMs};
        history_.keys["doubtful"].write = {0, SimPeriod::kForever};
        history_.keys["refused"] = {{0, SimPeriod::kForever}, true, ""};
    }
    /// The walk begins after all writes.
    bool allows(WalkResult walk) {
        walk.period = {kSecond, kSecond + kMs};
        history_.walks = {walk};
        GuaranteeFindings findings;
        judge_walks(history_, exemptions_, findings);
        return findings.wrong.empty();
    }
    bool allows_keys(const std::set<std::string>& keys) { return allows({.period = {}, .keys = keys}); }
    bool allows_count(int64_t count) { return allows({.period = {}, .count = count}); }

    WalkHistory history_;
    Exemptions exemptions_;
};

TEST_F(WalkHistories, AWalkShowsAcknowledgedKeysAndPerhapsThoseInDoubt) {
    EXPECT_TRUE(allows_keys({"old", "new"}));
    EXPECT_TRUE(allows_keys({"old", "new", "doubtful"}));
    EXPECT_FALSE(allows_keys({"old"}));
    EXPECT_FALSE(allows_keys({"old", "new", "refused"}));
    EXPECT_FALSE(allows_keys({"old", "new", "invented"}));
    for (const int64_t count : {1, 2, 3, 4})
        EXPECT_EQ(allows_count(count), count == 2 || count == 3) << count;
    exemptions_.note_unnoticed_pause({400 * kMs, 900 * kMs});
    EXPECT_TRUE(allows_keys({"old"}));
    EXPECT_FALSE(allows_keys({"new"}));
}

TEST_F(WalkHistories, AnAcknowledgedFlushDeletesTheEarlierKeysAndNoLaterOnes) {
    history_.flushes = {acknowledged_request(100, 200, "OK")};
    EXPECT_TRUE(allows_keys({"new"}));
    EXPECT_FALSE(allows_keys({"old", "new"}));
    EXPECT_FALSE(allows_keys({}));
}

TEST_F(WalkHistories, AFailedFlushMayDeleteAnyKeyOrNone) {
    history_.flushes = {failed_request(100, 200, verify::Effect::unknown)};
    EXPECT_TRUE(allows_keys({}));
    EXPECT_TRUE(allows_keys({"old", "new"}));
}

}  // namespace
}  // namespace torc
