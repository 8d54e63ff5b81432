#include "base/config/config_remarks.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace torc {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

TEST(ConfigRemarks, NameWhatIsTakenOfRedis8AndDoneOtherwise) {
    Config config;
    ASSERT_TRUE(config.load({"--maxmemory-policy", "volatile-lru", "--notify-keyspace-events", "KEAoc"}));
    EXPECT_THAT(config_remarks(config), ElementsAre());
    ASSERT_TRUE(config.set({{"maxmemory-policy", "volatile-lrm"}, {"notify-keyspace-events", "KEAa"}}));
    EXPECT_THAT(config_remarks(config), ElementsAre(HasSubstr("never published")));
}

TEST(ConfigRemarks, WarnThatSaveAloneLeavesTheLogOn) {
    Config config;
    ASSERT_TRUE(config.load({"--save", ""}));
    EXPECT_THAT(config_remarks(config), ElementsAre(HasSubstr("appendonly no")));
    ASSERT_TRUE(config.load({"--appendonly", "yes"}));
    EXPECT_THAT(config_remarks(config), ElementsAre());
}

TEST(ConfigRemarks, WarnOfADirectoryInPlaceOfTheFile) {
    Config config;
    ASSERT_TRUE(config.load({"/"}));
    EXPECT_THAT(config_remarks(config), ElementsAre(HasSubstr("/ is a directory")));
}

}  // namespace
}  // namespace torc
