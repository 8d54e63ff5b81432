#include "cluster/paxos/majority_loss.h"

#include <gmock/gmock.h>

#include <map>

#include "cluster/paxos/step_verdict.h"

namespace torc {
namespace {

using testing::HasSubstr;

class MajorityLosses : public testing::Test {
  protected:
    void form(NodeId members, uint32_t factor, Coordinators coordinators = Coordinators::all) {
        ring_ = found_ring(1, factor, {1, "a", "", 16}, coordinators);
        for (NodeId id = 2; id <= members; ++id) join(id, "a");
    }
    void join(NodeId id, const std::string& datacenter) {
        ring_ = judge_step(ring_, {.member = {id, datacenter, "", 16}}, {}).next;
        if (ring_.move) ring_ = *finish_move(ring_);
    }
    PresenceOf presence() const {
        return [this](NodeId id) { return absent_.contains(id) ? absent_.at(id) : Presence::up; };
    }
    std::optional<MajorityLoss> loss_by(const RingStep& step, std::span<const Copies> copies = {}) const {
        const StepVerdict verdict = judge_step(ring_, step, {});
        EXPECT_EQ(verdict.kind, StepVerdict::Kind::possible) << verdict.text;
        return find_majority_loss(ring_, verdict.next, presence(), copies);
    }
    std::optional<MajorityLoss> loss_by_drain(NodeId id) const {
        return loss_by(drain_step(ring_, id, presence()));
    }

    RingState ring_;
    std::map<NodeId, Presence> absent_;
};

TEST_F(MajorityLosses, OfTheMembersIsCertainOnlyBesideOneThatIsDown) {
    form(3, 3);
    EXPECT_FALSE(loss_by_drain(2));
    absent_[3] = Presence::doubtful;
    EXPECT_FALSE(loss_by_drain(2).value().is_certain);
    absent_[3] = Presence::down;
    EXPECT_TRUE(loss_by_drain(2).value().is_certain);
    EXPECT_THAT(loss_by_drain(2).value().text, HasSubstr(node_name(3)));
    EXPECT_FALSE(loss_by_drain(3));
}

TEST_F(MajorityLosses, OfReplicasDependOnTheNumberOfCopies) {
    absent_[5] = Presence::down;
    for (const uint32_t factor : {1U, 2U, 3U, 5U}) {
        form(5, factor);
        EXPECT_EQ(loss_by_drain(2).has_value(), factor < 3) << factor;
    }
    form(5, 3);
    EXPECT_TRUE(loss_by(drain_step(ring_, 2, presence()), std::array<Copies, 1>{1}));
    EXPECT_TRUE(loss_by({.kind = RingStep::Kind::set_replication, .replication_factor = 2}));
    EXPECT_FALSE(loss_by({.kind = RingStep::Kind::set_replication, .replication_factor = 5}));
}

TEST_F(MajorityLosses, CountInEachDatacenter) {
    form(3, 3);
    for (NodeId id = 4; id <= 6; ++id) join(id, "b");
    absent_[6] = Presence::down;
    EXPECT_FALSE(loss_by_drain(2));
    EXPECT_TRUE(loss_by_drain(5));
}

TEST_F(MajorityLosses, DoNotStandInTheWayOfARepair) {
    form(5, 3);
    absent_ = {{4, Presence::down}, {5, Presence::down}};
    EXPECT_FALSE(loss_by({.kind = RingStep::Kind::replace, .member = {6, "a", "", 16}, .node = 5}));
    EXPECT_EQ(lack_of_majority(ring_, presence()), "");
    absent_[3] = Presence::down;
    EXPECT_THAT(lack_of_majority(ring_, presence()), HasSubstr("are down"));
}

TEST_F(MajorityLosses, SparesTakeThePlaceOfALeaverButAlsoVote) {
    form(5, 3, Coordinators::one);
    absent_[3] = Presence::down;
    EXPECT_EQ(drain_step(ring_, 2, presence()).kind, RingStep::Kind::replace);
    EXPECT_FALSE(loss_by_drain(2));
    absent_[4] = Presence::down;
    EXPECT_TRUE(loss_by_drain(5));
    // A spare has no vote while it gets its share.
    ring_.coordinators = Coordinators::all;
    EXPECT_TRUE(loss_by({.member = *ring_.member(5)}));
}

}  // namespace
}  // namespace torc
