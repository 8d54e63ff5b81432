#include "base/config/unkept_promises.h"

#include <gmock/gmock.h>

namespace torc {
namespace {

using testing::HasSubstr;

TEST(UnkeptPromisesTest, TheStartAndConfigSetRefuseThemOnlyWhereTheyMatter) {
    const struct {
        std::string name, value;
        std::vector<std::string> where;
    } cases[] = {{"propagation-error-behavior", "panic", {"--replicaof", "primary", "1"}},
                 {"propagation-error-behavior", "panic-on-replicas", {"--replicaof", "primary", "1"}},
                 {"replica-announced", "no", {"--sentinel-port", "1"}},
                 {"cluster-slave-no-failover", "yes", {"--cluster-enabled", "yes"}},
                 {"cluster-allow-pubsubshard-when-down", "no", {"--cluster-enabled", "yes"}},
                 {"shutdown-on-sigint", "safe", {"--cluster-enabled", "yes"}},
                 {"shutdown-on-sigterm", "save SAFE", {"--cluster-enabled", "yes"}}};
    for (auto [name, value, where] : cases) {
        SCOPED_TRACE(name);
        EXPECT_TRUE(Config().load({"--" + name, value}));

        Config running;
        ASSERT_TRUE(running.load(where));
        const std::string before = running.text(name);
        const auto set = running.set({{"timeout", "7"}, {name, value}});
        ASSERT_FALSE(set);
        EXPECT_THAT(set.error().message, HasSubstr("is not supported with " + where[0].substr(2)));
        EXPECT_EQ(running.text(name), before);
        EXPECT_EQ(running.text("timeout"), "0");

        where.insert(where.begin(), {"--" + name, value});
        EXPECT_FALSE(Config().load(where));
    }
}

TEST(UnkeptPromisesTest, SomeAreRefusedEverywhere) {
    EXPECT_FALSE(Config().load({"--import-mode", "yes"}));
    EXPECT_FALSE(Config().set({{"import-mode", "yes"}}));
    EXPECT_FALSE(Config().load({"--socket-mark-id", "7"}));
}

TEST(UnkeptPromisesTest, ValuesThatPromiseNothingPass) {
    EXPECT_TRUE(Config().load({"--cluster-enabled", "yes", "--import-mode", "yes", "--import-mode", "no",
                               "--socket-mark-id", "0", "--shutdown-on-sigterm", "save", "failover"}));
}

}  // namespace
}  // namespace torc
