#include "health/slot_rules.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace torc {
namespace {

using testing::EndsWith;

/// The rules are all in slot 7.
SlotRules rules_of(const std::vector<std::string>& patterns, std::string_view origin = "manual",
                   std::string_view learning = "on") {
    std::string list = fmt::format("%2\r\n+auto\r\n+{}\r\n+rules\r\n*{}\r\n", learning, patterns.size());
    for (const std::string& pattern : patterns)
        list += fmt::format("%3\r\n+keys\r\n+{}\r\n+slot\r\n:7\r\n+origin\r\n+{}\r\n", pattern, origin);
    return SlotRules(reply_tree(list));
}

TEST(SlotRules, OtherSlotsAndErrorRepliesHaveNone) {
    EXPECT_EQ(rules_of({"app:*"}).describe(8).name, "");
    EXPECT_EQ(SlotRules(reply_tree("-NOPERM no\r\n")).describe(0).name, "");
}

TEST(SlotRules, PrefixesAreNamedRatherThanKeys) {
    EXPECT_EQ(rules_of({"app:*", "index"}).describe(7).name, R"(the co-location rule "app:*")");
    EXPECT_EQ(rules_of({"index", "queue"}).describe(7).name, R"(the co-location rules "index", "queue")");
}

TEST(SlotRules, LearningIsStoppedOnlyIfItWouldBringTheRuleBack) {
    EXPECT_THAT(rules_of({"a*"}, "learned").describe(7).remedy,
                EndsWith(R"(with TORC.RING COLOCATE AUTO OFF and TORC.RING COLOCATE REMOVE "a*".)"));
    for (const SlotRules& rules : {rules_of({"a*"}), rules_of({"a*"}, "learned", "off")})
        EXPECT_THAT(rules.describe(7).remedy, EndsWith(R"(with TORC.RING COLOCATE REMOVE "a*".)"));
}

TEST(SlotRules, TheTextIsShortAndPrintable) {
    const SlotRules::Description rule = rules_of({"\x1b\"", "b", "c", "d", "e", "f", "g"}).describe(7);
    EXPECT_EQ(rule.name, R"(the co-location rules "\x1b\"", "b", "c", "d", "e" and 2 more)");
    EXPECT_THAT(rule.remedy, EndsWith(R"(REMOVE "\x1b\"" "b" "c" "d" "e".)"));
}

}  // namespace
}  // namespace torc
