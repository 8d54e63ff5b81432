#include "node/local/pubsub/remote_subscribers.h"

#include <gtest/gtest.h>

namespace torc {
namespace {

TEST(RemoteSubscribersTest, AThreadsNewestLinkReplacesItsOthers) {
    RemoteSubscribers remote;
    remote.set_live_peers({7});
    const auto add = [&](const SubscribersMessage::Source& source, int32_t added) {
        remote.apply(7, {source, 0, {{0, added, "news"}}});
        return remote.count(ChannelKind::channel, "news");
    };
    const SubscribersMessage::Source first{1, 5, 0}, second{1, 6, 0}, other_thread{1, 1, 1},
        restarted{2, 1, 0};
    EXPECT_EQ(add(other_thread, 10), 10U);
    EXPECT_EQ(add(first, 2), 12U);
    EXPECT_EQ(add(second, 3), 13U);
    EXPECT_EQ(add(first, 1), 13U);
    remote.drop(7, first);
    EXPECT_EQ(add(second, -1), 12U);
    EXPECT_EQ(add(restarted, 1), 11U);
    remote.drop(7, other_thread);
    EXPECT_EQ(add(restarted, -5), 0U);
    EXPECT_FALSE(remote.has_subscriber(7, ChannelKind::channel, "news"));
}

TEST(RemoteSubscribersTest, SubscribersOfABrokenLinkAreRememberedUntilTheirNodeRestarts) {
    RemoteSubscribers remote;
    remote.set_live_peers({7});
    const SubscribersMessage::Source source{1, 5, 0};
    remote.apply(7, {source, 0, {{0, 1, "news"}}});
    remote.drop(7, source);
    remote.forget_ended_runs({{7, source.actor}});
    EXPECT_EQ(remote.count(ChannelKind::channel, "news"), 0U);
    EXPECT_FALSE(remote.has_subscriber(7, ChannelKind::channel, "news"));
    EXPECT_TRUE(remote.may_have_receiver(7, "news"));
    remote.forget_ended_runs({{7, source.actor + 1}});
    EXPECT_FALSE(remote.may_have_receiver(7, "news"));
}

}  // namespace
}  // namespace torc
