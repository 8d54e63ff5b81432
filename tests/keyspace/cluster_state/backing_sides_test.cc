// The two sides of backing, with the messages passed by hand. Node A coordinates, and A, B and C are
// replicas.
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <set>

#include "keyspace/cluster_state/backing_answers.h"
#include "keyspace/cluster_state/backing_promises.h"

namespace torc {
namespace {
namespace backing_sides_test_cc {

constexpr NodeId kA = 1, kB = 2, kC = 3, kD = 4;
constexpr ShardId kShard = 7;
const ShardSet kOne = ShardSet().set(kShard);

class BackingSides : public testing::Test {
  protected:
    BackingSides() {
        for (const NodeId id : {kA, kB, kC, kD}) restart(id, 0);
        for (const NodeId id : {kA, kB, kC}) view_.nodes[id] = {kOne, kOne, {}};
        plan(kA);
    }

    /// All plans name that node.
    void plan(NodeId coordinator) {
        for (auto& [id, node] : view_.nodes) node.coordinated = id == coordinator ? kOne : ShardSet();
        for (auto& [id, side] : answers_) side->set_view(view_);
    }
    void restart(NodeId id, int64_t not_before_ms) {
        promises_[id] = std::make_unique<BackingPromises>(id, ++actors_);
        promises_[id]->turn_on(not_before_ms);
        answers_[id] = std::make_unique<BackingAnswers>(id, actors_);
    }
    BackingPromises::Answers answers_of(NodeId replica) {
        const BackingPromises::Peers peers{[this](NodeId id, ActorId) { return !suspects_.contains(id); },
                                           [this](NodeId) { return has_links_; }, newest_epoch_};
        return promises_[replica]->answer(view_, peers, now_ms_);
    }
    void deliver(NodeId replica, const BackingPromises::Answers& answers) {
        for (const auto& [to, answer] : answers) answers_[to]->on_answer(replica, answer);
    }
    void request(NodeId from, NodeId replica, const ShardSet& shards = kOne) {
        promises_[replica]->on_request(from, *answers_[from]->request(replica, shards, true, now_ms_));
    }
    void ask(NodeId from, std::initializer_list<NodeId> replicas, const ShardSet& shards = kOne) {
        for (const NodeId replica : replicas) {
            request(from, replica, shards);
            deliver(replica, answers_of(replica));
        }
    }
    void fetch(NodeId by, NodeId from) {
        ASSERT_TRUE(answers_[by]->begin_fetch(from, kShard));
        answers_[by]->end_fetch(from, kShard, true);
    }
    int64_t backed_at(NodeId id) { return answers_[id]->backed_at_ms(kShard); }
    int64_t current_at(NodeId id) { return answers_[id]->current_at_ms(kShard); }

    static constexpr int64_t kNever = BackingAnswers::kNever;
    BackingView view_;
    std::map<NodeId, std::unique_ptr<BackingPromises>> promises_;
    std::map<NodeId, std::unique_ptr<BackingAnswers>> answers_;
    std::set<NodeId> suspects_;
    ActorId actors_ = 0;
    bool has_links_ = true;
    uint64_t newest_epoch_ = 0;
    int64_t now_ms_ = 1000;
};

TEST_F(BackingSides, ANodeIsBackedByAMajorityWithItselfAndCurrentAfterAFetch) {
    ask(kA, {kB, kC});
    EXPECT_EQ(backed_at(kA), kNever);
    now_ms_ = 1100;
    ask(kA, {kA});
    EXPECT_EQ(backed_at(kA), 1000);
    EXPECT_EQ(current_at(kA), kNever);
    fetch(kA, kB);
    ask(kA, {kC});
    EXPECT_EQ(backed_at(kA), 1100);
    EXPECT_EQ(current_at(kA), 1000);
    EXPECT_EQ(answers_[kA]->unfetched(), (std::vector{std::pair(kC, kOne)}));
}

TEST_F(BackingSides, AReplicaKeepsItsPromiseForASecondOrHalfOfItWithoutALink) {
    for (const auto& [has_links, promise_ms] : {std::pair(true, 1000), {false, 500}}) {
        restart(kC, 0);
        has_links_ = has_links;
        plan(kA);
        ask(kA, {kC});
        plan(kB);
        now_ms_ += promise_ms - 1;
        ask(kB, {kC});
        EXPECT_EQ(promises_[kC]->backed(kShard), kA);
        ++now_ms_;
        EXPECT_EQ(answers_of(kC).size(), 1U);
        EXPECT_EQ(promises_[kC]->backed(kShard), kB);
    }
}

TEST_F(BackingSides, AReplicaRenewsAgainstItsPlanButNotForASuspectOrAnOlderRing) {
    ask(kA, {kA, kC});
    plan(kB);
    now_ms_ = 1100;
    ask(kA, {kA, kC});
    EXPECT_EQ(backed_at(kA), 1100);
    now_ms_ = 1200;
    suspects_ = {kA};
    ask(kA, {kC});
    suspects_.clear();
    newest_epoch_ = 1;
    EXPECT_TRUE(answers_of(kC).empty());
    newest_epoch_ = 0;
    EXPECT_EQ(answers_of(kC).size(), 1U);
}

TEST_F(BackingSides, AReplicaThatHasJustStartedBacksNobody) {
    restart(kC, now_ms_ + 500);
    ask(kA, {kC});
    EXPECT_EQ(promises_[kC]->backed(kShard), 0U);
    now_ms_ += 500;
    ask(kA, {kC});
    EXPECT_EQ(promises_[kC]->backed(kShard), kA);
}

TEST_F(BackingSides, AReleaseEndsThePromiseAndVoidsLateAnswers) {
    ask(kA, {kA});
    request(kA, kC);
    const BackingPromises::Answers late = answers_of(kC);
    plan(kB);
    ask(kB, {kC});
    ask(kA, {kC}, ShardSet());
    EXPECT_EQ(promises_[kC]->backed(kShard), kB);
    (void)answers_[kA]->request(kC, kOne, true, now_ms_);
    deliver(kC, late);
    EXPECT_EQ(backed_at(kA), kNever);
}

TEST_F(BackingSides, AFetchCountsOnlyInItsTurnEvenIfTheAnswerThatBeganTheNextWasLost) {
    ask(kA, {kA, kC});
    fetch(kA, kC);
    for (const NodeId coordinator : {kB, kA}) {
        plan(coordinator);
        now_ms_ += 1000;
        request(coordinator, kC);
        (void)answers_of(kC);
    }
    ask(kA, {kA, kC});
    EXPECT_EQ(backed_at(kA), now_ms_);
    EXPECT_EQ(current_at(kA), kNever);
}

TEST_F(BackingSides, ARestartOfTheReplicaAndLeavingSyncVoidFetchesThatAreRunningToo) {
    ask(kA, {kA, kC});
    ASSERT_TRUE(answers_[kA]->begin_fetch(kC, kShard));
    restart(kC, 0);
    ask(kA, {kC});
    answers_[kA]->end_fetch(kC, kShard, true);
    EXPECT_EQ(current_at(kA), kNever);
    fetch(kA, kC);
    EXPECT_EQ(current_at(kA), now_ms_);
    answers_[kA]->void_fetches(kOne);
    EXPECT_EQ(current_at(kA), kNever);
}

TEST_F(BackingSides, AMoveNeedsAMajorityOfTheNextReplicasToo) {
    const BackingView before = view_;
    view_.nodes[kB].next.reset();
    view_.nodes[kD].next = kOne;
    EXPECT_TRUE(view_.shards_with_other_replicas(before).none());
    plan(kA);
    ask(kA, {kA, kB});
    fetch(kA, kB);
    EXPECT_EQ(backed_at(kA), kNever);
    ask(kA, {kD});
    EXPECT_EQ(current_at(kA), now_ms_);
    view_.nodes.erase(kB);
    EXPECT_EQ(view_.shards_with_other_replicas(before), kOne);
}

}  // namespace backing_sides_test_cc
}  // namespace
}  // namespace torc
