#include "bus/peer_versions.h"

#include <gtest/gtest.h>

namespace torc {
namespace {

class VersionsOfPeers : public ::testing::Test {
  protected:
    static constexpr NodeId kSelf = 1, kSecond = 2, kThird = 3, kOutsider = 4;

    VersionsOfPeers() {
        for (const NodeId id : {kSelf, kSecond, kThird}) ring_.members.emplace_back().id = id;
    }

    RingState ring_;
    PeerVersions versions_;
};

TEST_F(VersionsOfPeers, AMemberThatHasHadNoLinkNeitherHasNorLacksAFeature) {
    versions_.note(kSecond, kBusVersionMax);
    EXPECT_FALSE(versions_.all_have(kBusVersionMin, ring_, kSelf));
    EXPECT_FALSE(versions_.lacks(kThird, kBusVersionMax));
    EXPECT_EQ(versions_.lowest_known(ring_), kBusVersionMax);
}

TEST_F(VersionsOfPeers, TheLastLinksOfMembersCount) {
    versions_.note(kOutsider, 5);
    versions_.note(kSecond, 10);
    versions_.note(kThird, 10);
    EXPECT_TRUE(versions_.all_have(10, ring_, kSelf));
    EXPECT_EQ(versions_.lowest_known(ring_), 10);

    versions_.note(kSecond, 9);
    EXPECT_FALSE(versions_.all_have(10, ring_, kSelf));
    EXPECT_TRUE(versions_.lacks(kSecond, 10));
    EXPECT_FALSE(versions_.lacks(kSecond, 9));
    EXPECT_EQ(versions_.lowest_known(ring_), 9);
}

}  // namespace
}  // namespace torc
