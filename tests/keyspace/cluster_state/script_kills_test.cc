#include "keyspace/cluster_state/script_kills.h"

#include <gtest/gtest.h>

namespace torc {
namespace {

TEST(ScriptKills, TheOutcomeWaitsForAllLivePeersUnlessOneHasKilled) {
    for (const Scripts::Kill answer : {Scripts::Kill::done, Scripts::Kill::has_written}) {
        ScriptKills asker, busy, idle;
        busy.kill_here = [answer](Scripts::Kind kind) {
            return kind == Scripts::Kind::function ? answer : Scripts::Kill::other_kind;
        };
        const uint64_t number = asker.request(Scripts::Kind::function);
        EXPECT_FALSE(asker.outcome(number));
        const std::string request = asker.on_tick({2, 3, 4}, 0).at(0).payload;
        EXPECT_FALSE(busy.on_message(1, request.substr(1)));
        asker.on_message(2, busy.on_message(1, request).value());
        asker.on_message(3, idle.on_message(1, request).value());
        EXPECT_EQ(asker.outcome(number).has_value(), answer == Scripts::Kill::done);
        EXPECT_TRUE(asker.on_tick({2, 3}, 25).empty());
        EXPECT_EQ(asker.outcome(number), answer);
        asker.on_tick({2, 3}, ScriptKills::kLifetimeMs);
        EXPECT_FALSE(asker.has_requests());
    }
}

}  // namespace
}  // namespace torc
