// Histories of whole clusters in which one lock (SET NX) could be granted twice, without a partition at the
// time of the second.
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "control/control_plane.h"
#include "tests/sim/cluster_fixture.h"

namespace torc {
namespace {

class DoubleGrant : public SimClusterFixture, public testing::WithParamInterface<uint64_t> {
  protected:
    // Nothing is told by chance comparisons.
    DoubleGrant() : SimClusterFixture({.seed = GetParam(), .anti_entropy_seconds = 60}) {}

    Reply lock(unsigned machine, const std::string& key, const std::string& owner) {
        return send(machine, 1, "SET " + key + " " + owner + " NX");
    }
    size_t granted(const std::vector<Reply>& replies) {
        for (const Reply& reply : replies)
            for (int n = 0; n < 600 && reply->empty(); ++n) cluster_.run_for(10 * kMs);
        return static_cast<size_t>(
            std::ranges::count_if(replies, [](const Reply& r) { return *r == "+OK\r\n"; }));
    }
    std::vector<Reply> lock_all(unsigned machine, const std::vector<std::string>& keys,
                                const std::string& owner, int64_t between_us) {
        std::vector<Reply> replies;
        for (const std::string& key : keys) {
            replies.push_back(lock(machine, key, owner));
            cluster_.run_for(between_us);
        }
        return replies;
    }
};

// The first owner was cut off, and says that it isn't down: from that moment on others send it commands.
TEST_P(DoubleGrant, AFirstOwnerThatIsBackKnowsThatItMissedSomething) {
    form(3);
    const std::vector<std::string> keys = keys_of({0}, 200);
    for (const unsigned other : {1, 2}) cluster_.net.cut(0, other, true), cluster_.net.cut(other, 0, true);
    cluster_.run_for(12 * kS);
    ASSERT_EQ(granted(lock_all(1, keys, "one", kMs)), keys.size());
    for (const unsigned other : {1, 2}) cluster_.net.cut(0, other, false), cluster_.net.cut(other, 0, false);
    const auto is_back = [&] {
        const Peer* peer = core(1).topology()->peer(cluster_.machine(0).id);
        return peer != nullptr && peer->liveness == Liveness::alive;
    };
    for (int n = 0; n < 600'000 && !is_back(); ++n) cluster_.run_for(100);
    ASSERT_TRUE(is_back());
    EXPECT_EQ(granted(lock_all(1, keys, "two", 200)), 0u);
}

// A hypervisor paused the first owner's machine: it doesn't notice, and has clients' commands waiting.
TEST_P(DoubleGrant, AGuestThatWasPausedUnnoticedGrantsNothingTwice) {
    form(3);
    const std::vector<std::string> keys = keys_of({0}, 200);
    cluster_.freeze(0);
    cluster_.run_for(GetParam() * kS);
    ASSERT_EQ(granted(lock_all(1, keys, "one", kMs)), keys.size());
    std::vector<Reply> late;
    for (const std::string& key : keys) late.push_back(lock(0, key, "two"));
    cluster_.thaw(0, true);
    EXPECT_EQ(granted(late), 0u);
    const std::vector<Reply> later = lock_all(0, keys, "three", 5 * kMs);
    EXPECT_EQ(granted(later), 0u);
}
INSTANTIATE_TEST_SUITE_P(Seeds, DoubleGrant, testing::Values(3, 6));

class DoubleGrantByStandIns : public DoubleGrant {};

// Two of three owners stood still while the third and a stand-in acknowledged; the stand-ins are dead.
TEST_P(DoubleGrantByStandIns, TwoThatMissedItDontProveEachOther) {
    form(5);
    const std::vector<std::string> keys = keys_of({0, 1, 2}, 40);
    cluster_.freeze(0), cluster_.freeze(1);
    cluster_.run_for(10 * kS);
    EXPECT_EQ(granted(lock_all(2, keys, "refused", kMs)), 0u);
    send(2, 1, "CONFIG SET sloppy-quorum yes");
    cluster_.run_for(kS);
    ASSERT_EQ(granted(lock_all(2, keys, "one", kMs)), keys.size());
    cluster_.crash(3), cluster_.crash(4);
    cluster_.run_for(8 * kS);
    cluster_.thaw(0), cluster_.thaw(1);
    const ShardId shard = shard_of(key_slot(keys[0]));
    for (int n = 0; n < 200 && core(0).settled(shard); ++n) cluster_.run_for(5 * kMs);
    ASSERT_FALSE(core(0).settled(shard));
    for (int n = 0; n < 6000 && !core(0).taken(shard); ++n) cluster_.run_for(5 * kMs);
    ASSERT_TRUE(core(0).taken(shard));
    cluster_.run_for(2050 * kMs);  // from then on it decides alone
    EXPECT_EQ(granted(lock_all(0, keys, "two", kMs)), 0u);
}
INSTANTIATE_TEST_SUITE_P(Seeds, DoubleGrantByStandIns, testing::Values(1, 2));

}  // namespace
}  // namespace torc
