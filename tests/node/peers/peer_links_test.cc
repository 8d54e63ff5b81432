#include <gmock/gmock.h>

#include "tests/node/cluster_fixture.h"

namespace torc {
namespace {

class Redials : public ClusterFixture {
  protected:
    void SetUp() override {
        start_cluster({kB, kC});
        peer(kB).actor = 1;
        peer(kC).actor = 2;
        (void)redialled();
    }
    std::vector<NodeId> redialled() {
        publish();
        return std::exchange(dialers[0]->redialled, {});
    }
};

TEST_F(Redials, APeerThatHasRestartedIsDialledAtOnce) {
    EXPECT_THAT(redialled(), ::testing::IsEmpty());
    peer(kB).actor = 3;
    EXPECT_THAT(redialled(), ::testing::ElementsAre(kB));
    EXPECT_THAT(redialled(), ::testing::IsEmpty());
}

TEST_F(Redials, APeerThatIsNoLongerDownIsDialledAtOnce) {
    alive(kC, Liveness::down);
    EXPECT_THAT(redialled(), ::testing::IsEmpty());
    alive(kC);
    EXPECT_THAT(redialled(), ::testing::ElementsAre(kC));
}

}  // namespace
}  // namespace torc
