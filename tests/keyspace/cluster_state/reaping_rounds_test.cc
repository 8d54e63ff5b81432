#include "keyspace/cluster_state/reaping_rounds.h"

#include <gtest/gtest.h>

namespace torc {
namespace {

using Verdict = ReapingRounds::Verdict;

/// The members A and B, with two threads each.
class Rounds : public testing::Test {
  protected:
    static constexpr NodeId kA = 1, kB = 2, kC = 3;
    static constexpr ShardId kShard = 7;

    Rounds() {
        for (ReapingRounds* node : {&a, &b}) {
            node->take_part(true);
            node->open(std::nullopt, ring, false);
        }
        talk();
    }
    static RingMember member(NodeId id) { return {id, "dc", "r", 16}; }
    void talk() {
        a.hear(kB, b.progress());
        b.hear(kA, a.progress());
    }
    void work(ReapingRounds& node, unsigned threads = 2) {
        const Round round = node.under_way(now_ms += ReapingRounds::kMinRoundMs);
        for (unsigned i = 0; i < threads && round != 0; ++i) node.drained(round, 2);
        if (const auto notes = node.to_save()) node.saved(*notes, [] { return ShardSet(); });
    }
    void go(unsigned rounds = 10) {
        for (unsigned i = 0; i < rounds; ++i) {
            work(a);
            work(b);
            talk();
        }
    }
    ReapingRounds::Grace confirm() {
        auto grace = a.begin_grace().value();
        a.confirmed(grace);
        talk();
        return grace;
    }
    void reap() {
        const auto grace = confirm();
        go();
        EXPECT_EQ(a.verdict(grace, kShard), Verdict::reap);
    }

    RingState ring = *finish_move(*begin_join(found_ring(77, 3, member(kA)), member(kB)));
    ReapingRounds a{kA, 11}, b{kB, 22};
    int64_t now_ms = 0;
};

TEST_F(Rounds, ATombstoneWaitsForFourAndThenAllRest) {
    reap();
    const Round before = a.reached();
    const auto grace = confirm();
    go(3);
    work(a);
    EXPECT_EQ(a.verdict(grace, kShard), Verdict::wait);
    go();
    EXPECT_EQ(a.verdict(grace, kShard), Verdict::reap);
    EXPECT_EQ(b.reached(), before + 4);
    EXPECT_EQ(b.fence(), before + 2);
    EXPECT_FALSE(b.to_save());
}

TEST_F(Rounds, AnOlderCopyIsNotBehindWhereAllKeysAreLinearizable) {
    reap();
    for (const std::string prefix : {"lock:", ""}) {
        RingState switched = ring;
        switched.linearizable.prefixes = {prefix};
        ReapingRounds older(kB, 33);
        older.open(RoundNotes{ring.cluster_id, round_zero(ring.epoch), 0}, switched, false);
        older.hear_fence(kA, a.fence());
        EXPECT_EQ(older.is_behind(), !prefix.empty());
    }
}

TEST_F(Rounds, OneThreadHoldsUpAllMembers) {
    confirm();
    work(b, 1);
    talk();
    for (int i = 0; i < 5; ++i) work(a);
    EXPECT_EQ(b.reached(), round_zero(ring.epoch));
    EXPECT_EQ(a.reached(), round_zero(ring.epoch) + 1);
}

TEST_F(Rounds, AllHaveToTakePart) {
    b.take_part(false);
    talk();
    EXPECT_FALSE(a.begin_grace());
}

TEST_F(Rounds, AnotherRunOfAMemberHasToConfirmAnew) {
    const auto grace = confirm();
    ProgressMessage progress = b.progress();
    ++progress.actor;
    a.hear(kB, progress);
    EXPECT_EQ(a.verdict(grace, kShard), Verdict::ask_again);
}

TEST_F(Rounds, AForeignCellHoldsUpItsShardAlthoughAWordWasMissed) {
    const auto grace = confirm();
    b.note_foreign(kShard);
    work(a);
    work(b);
    b.hear(kA, a.progress());
    go();
    EXPECT_EQ(a.verdict(grace, kShard), Verdict::ask_again);
    EXPECT_EQ(a.verdict(grace, kShard + 1), Verdict::reap);
    reap();
}

TEST_F(Rounds, AJoinerThatWasGivenUpComesAgainOnlyWithoutData) {
    for (const bool is_empty : {false, true}) {
        ReapingRounds c(kC, 33);
        c.open(std::nullopt, {}, true);
        ring = *begin_join(ring, member(kC));
        c.see(ring, true);
        c.hear_fence(kA, a.fence());
        EXPECT_FALSE(c.is_behind());
        ring = *abort_move(ring);
        for (ReapingRounds* node : {&a, &b}) node->see(ring, false);
        talk();
        reap();
        c.see({}, is_empty);
        c.see(*begin_join(ring, member(kC)), is_empty);
        c.hear_fence(kA, a.fence());
        EXPECT_EQ(c.is_behind(), !is_empty);
    }
}

TEST_F(Rounds, TheSideOfAForkThatLosesStopsNobody) {
    a.see(*force_remove(ring, kB), false);
    reap();
    EXPECT_GT(a.fence(), b.reached());
    a.see(*abort_move(*begin_join(ring, member(kC))), false);
    EXPECT_EQ(a.fence(), 0u);
}

}  // namespace
}  // namespace torc
