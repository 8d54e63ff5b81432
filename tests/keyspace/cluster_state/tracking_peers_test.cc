#include "keyspace/cluster_state/tracking_peers.h"

#include <gmock/gmock.h>

namespace torc {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

TEST(TrackingPeersTest, TheNumberStaysWhileNothingIsMissed) {
    ChangedKeys changed;
    TrackingPeers peers(changed);
    const uint64_t since = peers.asked(7, true, 1000);
    EXPECT_TRUE(changed.wanted());
    EXPECT_THAT(peers.to_tell(), ElementsAre(7));
    EXPECT_EQ(peers.asked(7, true, 2000), since);
    peers.missed(7);
    const uint64_t later = peers.asked(7, true, 3000);
    EXPECT_GT(later, since);
    (void)peers.asked(7, false, 3000);
    EXPECT_FALSE(changed.wanted());
    EXPECT_GT(peers.asked(7, true, 3000), later) << "it was told nothing meanwhile";
}

TEST(TrackingPeersTest, WhoAsksNoMoreIsForgotten) {
    ChangedKeys changed;
    TrackingPeers peers(changed);
    (void)peers.asked(7, true, 1000);
    peers.forget_silent(5000);
    EXPECT_TRUE(changed.wanted());
    peers.forget_silent(12'000);
    EXPECT_THAT(peers.to_tell(), IsEmpty());
    EXPECT_FALSE(changed.wanted());
}

TEST(TrackingPeersTest, AnotherNumberMeansThatSomethingWasMissed) {
    ChangedKeys changed;
    TrackingPeers peers(changed);
    peers.has_clients(true);
    EXPECT_TRUE(changed.wanted());
    peers.expect_first_answers_by(1000);
    peers.expect_first_answers_by(9000);
    EXPECT_TRUE(peers.goes_on(7, 5, 10, true));
    EXPECT_FALSE(peers.goes_on(8, 5, 10, false));
    EXPECT_FALSE(peers.goes_on(9, 5, 1000, true));
    EXPECT_TRUE(peers.goes_on(7, 5, 2000, true));
    EXPECT_FALSE(peers.goes_on(7, 6, 2000, true));
    EXPECT_TRUE(peers.lose_silent(1500));
    EXPECT_FALSE(peers.lose_silent(1500));
    EXPECT_TRUE(peers.lose(7));
    EXPECT_FALSE(peers.goes_on(7, 6, 3000, true));
}

}  // namespace
}  // namespace torc
