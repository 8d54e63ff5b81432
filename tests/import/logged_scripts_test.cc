#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "import/logged_commands.h"

namespace torc {
namespace {

TEST(LoggedScripts, AnEvalshaBecomesTheEvalThatCameBefore) {
    constexpr std::string_view kSha1OfReturn1 = "E0E1F9FABFC9D4800C877A703B823AC0578FF8DB";
    LoggedScripts scripts;
    std::vector<std::string_view> by_name = {"evalsha", kSha1OfReturn1, "1", "key"};
    scripts.expand(by_name);
    EXPECT_THAT(by_name, testing::ElementsAre("evalsha", kSha1OfReturn1, "1", "key"));

    std::vector<std::string_view> by_text = {"eval", "return 1", "0"};
    scripts.expand(by_text);
    EXPECT_THAT(by_text, testing::ElementsAre("eval", "return 1", "0"));

    scripts.expand(by_name);
    EXPECT_THAT(by_name, testing::ElementsAre("EVAL", "return 1", "1", "key"));
}

}  // namespace
}  // namespace torc
