#include "cluster/member_keys.h"

#include <gtest/gtest.h>

#include "cluster/paxos/cluster_file.h"
#include "sim/sim_disk.h"

namespace torc {
namespace member_keys_test {

const BusMembers kNewNode{};
const BusMembers kRingOfThree{.has_ring = true, .in_ring = {2, 3}, .known = {2, 3}};

BusApplicant with_key(NodeId node, uint8_t key) {
    return {.node = node, .key = BusKey{key}};
}
BusApplicant without_key(NodeId node) {
    return {.node = node};
}

class MemberKeysTest : public ::testing::Test {
  protected:
    MemberKeysTest() { EXPECT_TRUE(disk.make_directory("d")); }
    void start(const BusMembers& members) {
        if (keys) {
            ASSERT_TRUE(keys->save());
        }
        keys = MemberKeys::open(disk, "d", members, BusKey{0, ++starts}).value();
    }

    SimDisk disk;
    uint8_t starts = 0;
    std::unique_ptr<MemberKeys> keys;
};

TEST_F(MemberKeysTest, AMemberIsRecognizedByItsKeyAfterARestart) {
    start(kNewNode);
    const BusKey own = keys->own().public_key();
    EXPECT_FALSE(keys->recognizes(with_key(2, 20), kRingOfThree));
    keys->note_admitted(with_key(2, 20), kRingOfThree);
    start(kRingOfThree);
    EXPECT_EQ(keys->own().public_key(), own);
    EXPECT_TRUE(keys->recognizes(with_key(2, 20), kRingOfThree));
    for (const BusApplicant& other : {with_key(2, 21), with_key(3, 20), without_key(2), without_key(3)})
        EXPECT_FALSE(keys->recognizes(other, kRingOfThree));
}

TEST_F(MemberKeysTest, AVoucherIsLackingOnlyWhileTheRingHasAnOldMember) {
    start(kNewNode);
    const BusMembers members{.has_ring = true, .in_ring = {2, 3}, .known = {2, 3, 4}};
    keys->note_admitted({.node = 4, .key = BusKey{40}, .version = 9}, members);
    EXPECT_FALSE(keys->may_lack_voucher(3, members));
    keys->note_admitted({.node = 2, .key = BusKey{20}, .version = 9}, members);
    for (const NodeId node : {2, 3, 4, 9}) EXPECT_EQ(keys->may_lack_voucher(node, members), node == 3);
    keys->note_admitted(with_key(2, 20), members);
    EXPECT_FALSE(keys->may_lack_voucher(3, members));
}

TEST_F(MemberKeysTest, APeerVouchesOnlyForAMissingKeyOfTheRing) {
    start(kNewNode);
    keys->note_admitted(with_key(2, 20), kRingOfThree);
    const auto requests = keys->key_requests(kRingOfThree);
    ASSERT_EQ(requests.size(), 1u);
    ASSERT_TRUE(disk.make_directory("peer"));
    const auto peer = MemberKeys::open(disk, "peer", kNewNode, BusKey{9}).value();
    EXPECT_FALSE(peer->on_key_message(requests[0], kRingOfThree));
    const auto vouch = [&](uint8_t key) {
        peer->note_admitted(with_key(3, key), kRingOfThree);
        return peer->on_key_message(requests[0], kRingOfThree).value_or("");
    };

    const std::string answer = vouch(30);
    for (size_t size = 0; size < answer.size(); ++size)
        keys->on_key_message(answer.substr(0, size), kRingOfThree);
    keys->on_key_message(answer, {.has_ring = true, .in_ring = {2}, .known = {2, 3}});
    start(kRingOfThree);
    EXPECT_EQ(keys->key_requests(kRingOfThree), requests);

    EXPECT_FALSE(keys->on_key_message(answer, kRingOfThree));
    EXPECT_FALSE(keys->on_key_message(vouch(31), kRingOfThree));
    start(kRingOfThree);
    EXPECT_TRUE(keys->recognizes(with_key(3, 30), kRingOfThree));
    EXPECT_TRUE(keys->key_requests(kRingOfThree).empty());
}

TEST_F(MemberKeysTest, OnlyTheKeysOfMembersAreKept) {
    start(kNewNode);
    keys->note_admitted(with_key(2, 20), kNewNode);
    EXPECT_FALSE(keys->recognizes(with_key(2, 20), kRingOfThree));
    keys->note_admitted(with_key(2, 20), kRingOfThree);
    keys->update({.has_ring = true, .in_ring = {3}, .known = {3}});
    EXPECT_FALSE(keys->recognizes(with_key(2, 20), kRingOfThree));
}

TEST_F(MemberKeysTest, AnUpgradeAdmitsEachMemberByItsIdUntilItShowsAKey) {
    start(kRingOfThree);
    EXPECT_TRUE(keys->recognizes(without_key(2), kRingOfThree));
    EXPECT_TRUE(keys->recognizes(with_key(2, 20), kRingOfThree));
    EXPECT_FALSE(keys->recognizes(without_key(9), kRingOfThree));
    keys->note_admitted(with_key(2, 20), kRingOfThree);
    keys->update(kRingOfThree);
    start(kRingOfThree);
    EXPECT_FALSE(keys->recognizes(without_key(2), kRingOfThree));
    EXPECT_FALSE(keys->recognizes(with_key(2, 21), kRingOfThree));
    EXPECT_TRUE(keys->recognizes(without_key(3), kRingOfThree));

    keys->note_admitted(with_key(3, 30), kRingOfThree);
    keys->update(kRingOfThree);
    const BusMembers grown{.has_ring = true, .in_ring = {2, 3, 4}, .known = {2, 3, 4}};
    start(grown);
    EXPECT_FALSE(keys->recognizes(without_key(4), grown));
}

TEST_F(MemberKeysTest, AnUpgradeEndsWhenTheLastOldMemberLeavesTheRing) {
    start(kRingOfThree);
    keys->note_admitted(with_key(2, 20), kRingOfThree);
    const BusMembers shrunk{.has_ring = true, .in_ring = {2}, .known = {2, 3}};
    keys->update(shrunk);
    EXPECT_FALSE(keys->recognizes(without_key(3), shrunk));
}

TEST_F(MemberKeysTest, OnlyANodeWithoutARingTrustsASeedWithoutAKey) {
    start(kNewNode);
    const BusApplicant seed{.node = 2, .is_seed = true};
    EXPECT_FALSE(keys->recognizes(seed, {.has_ring = true}));
    EXPECT_FALSE(keys->recognizes(without_key(2), kNewNode));
    EXPECT_FALSE(keys->recognizes({.node = 2, .key = BusKey{20}, .is_seed = true}, kNewNode));
    EXPECT_TRUE(keys->recognizes(seed, kNewNode));
    keys->note_admitted(seed, kNewNode);
    keys->update(kNewNode);
    EXPECT_TRUE(keys->recognizes(without_key(3), kRingOfThree));
}

TEST_F(MemberKeysTest, APeerBringsOnlyANewNodeIntoItsUpgrade) {
    start(kNewNode);
    const BusApplicant upgrading{.node = 2, .key = BusKey{20}, .is_upgrading = true};
    keys->note_admitted(upgrading, kRingOfThree);
    EXPECT_FALSE(keys->is_upgrading());
    keys->note_admitted(upgrading, kNewNode);
    EXPECT_TRUE(keys->is_upgrading());
}

TEST_F(MemberKeysTest, ADamagedFileIsReplacedAndAdmitsNobody) {
    ASSERT_TRUE(replace_file(disk, "d/cluster-keys", "noise"));
    start(kRingOfThree);
    EXPECT_FALSE(keys->recognizes(without_key(2), kRingOfThree));
    EXPECT_TRUE(load_cluster_file(disk, "d", kKeysFileName));
}

}  // namespace member_keys_test
}  // namespace torc
