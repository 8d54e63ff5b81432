#include "transaction/rule_learner.h"

#include <fmt/format.h>
#include <gmock/gmock.h>

#include "base/random/rng.h"

namespace torc {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::SizeIs;
using Keys = std::vector<std::string>;

class RuleLearning : public testing::Test {
  protected:
    using Transaction = std::function<std::vector<std::string>(int number)>;

    RuleLearning() {
        for (NodeId id = 2; id <= 5; ++id) ring_ = *finish_move(*begin_join(ring_, {id, "dc", "rack", 4}));
    }

    /// Runs one window, and returns the ring's patterns after it. Ordinary commands use `tenant:` a lot.
    std::vector<std::string> run(int count, const Transaction& keys_of) {
        TransactionSampler sampler;
        for (int i = 0; i < count; ++i) {
            SampledKeys keys;
            for (const std::string& key : keys_of(next_++)) keys[key] = bytes_[key];
            if (sampler.count(keys.size())) sampler.add({keys, finds_keys_});
        }
        const std::set<std::string> counted = learner_.candidate_prefixes();
        apply({learner_.end_window(sampler.end_window(), RingTable(ring_), [&](const std::string& prefix) {
            EXPECT_TRUE(counted.contains(prefix)) << prefix;
            return prefix.starts_with("tenant:") ? RuleLearner::PrefixFacts{.ordinary_uses = 1000} : facts_;
        })});
        std::vector<std::string> patterns;
        for (const ColocationRule& rule : ring_.colocation.rules.all())
            patterns.push_back(rule.keys.written());
        return patterns;
    }
    std::vector<std::string> learn(int count, const Transaction& keys_of) {
        run(count, keys_of);
        return run(count, keys_of);
    }
    void apply(const ColocationEdit& edit) {
        ring_.colocation = ring_.colocation.edited(edit).value();
        while (ring_.colocation.is_changing()) ring_.colocation = ring_.colocation.advanced();
    }
    SlotId slot_of(std::string_view key) const { return ring_.colocation.rules.slot_of(key); }

    static Transaction always(const std::vector<std::string>& keys) {
        return [keys](int) { return keys; };
    }
    static Transaction jobs(int queues) {
        return [queues](int number) -> std::vector<std::string> {
            const std::string prefix = fmt::format("bull:q{}:", number % queues);
            return {prefix + "wait", prefix + "id", fmt::format("{}{}", prefix, number),
                    fmt::format("{}{}:lock", prefix, number)};
        };
    }

    /// The runs of a script with nine keys take turns among the queues.
    static Transaction wide_jobs(int queues, const std::string& parent = "bull:") {
        return [queues, parent](int number) {
            const std::string prefix = fmt::format("{}q{}-mail:", parent, number % queues);
            Keys keys{fmt::format("{}job:{}", prefix, number)};
            for (const char* name : {"wait", "paused", "meta", "id", "active", "delayed", "events", "marker"})
                keys.push_back(prefix + name);
            return keys;
        };
    }
    /// Each ID passes through all the transactions, where it replaces `@`.
    static Transaction in_turn(const std::vector<Keys>& transactions) {
        return [transactions](int number) {
            const auto [id, turn] = std::div(number, static_cast<int>(transactions.size()));
            Keys keys = transactions[static_cast<size_t>(turn)];
            for (std::string& key : keys)
                if (const size_t at = key.find('@'); at != std::string::npos)
                    key.replace(at, 1, fmt::format("{}-4f", id));
            return keys;
        };
    }

    bool finds_keys_ = true;
    RingState ring_ = found_ring(1, 3, {1, "dc", "rack", 4});
    RuleLearner learner_;
    RuleLearner::PrefixFacts facts_;
    std::map<std::string, uint64_t> bytes_;
    int next_ = 0;
};

TEST_F(RuleLearning, RecurringKeysGetExactRulesInTheSecondWindow) {
    EXPECT_THAT(learn(49, always({"queues", "queue:mail"})), IsEmpty());
    EXPECT_THAT(run(50, always({"queues", "queue:mail"})), IsEmpty());
    EXPECT_THAT(run(50, always({"queues", "queue:mail"})), ElementsAre("queue:mail", "queues"));
    EXPECT_EQ(slot_of("queues"), slot_of("queue:mail"));
}

TEST_F(RuleLearning, TwentyQueuesGetAPrefixEachAndSpreadEvenly) {
    EXPECT_THAT(learn(5000, jobs(20)), testing::AllOf(SizeIs(20), testing::Contains("bull:q7:*")));
    const RingTable table(ring_);
    std::map<NodeId, int> queues;
    for (const ColocationRule& rule : ring_.colocation.rules.all())
        ++queues[table.owners(shard_of(rule.slot)).front()];
    EXPECT_THAT(queues, testing::Each(testing::Pair(testing::_, 4)));
}

TEST_F(RuleLearning, RandomKeysAndHashTagsAreLeftAlone) {
    Rng rng(1);
    for (const uint64_t accounts : {100, 400, 100'000}) {
        const auto account = [&] { return fmt::format("account:{}", rng.below(accounts)); };
        EXPECT_THAT(learn(3000, [&](int) { return std::vector{account(), account()}; }), IsEmpty())
            << accounts;
    }
    EXPECT_THAT(learn(100, always({"{a}1", "{b}1"})), IsEmpty());
    EXPECT_THAT(
        learn(100,
              [](int number) { return std::vector<std::string>{"users", fmt::format("user:{}", number)}; }),
        IsEmpty());
}

TEST_F(RuleLearning, KeysThatOnlyMeetAnIndexStaySpreadOut) {
    const Keys login{"app:session:@", "app:sessions"};
    const Keys counted_login{"app:session:@", "app:user:@", "app:sessions", "app:expiries", "app:logins"};
    for (const bool finds_keys : {false, true})
        for (const int count : {80, 5000}) {
            finds_keys_ = finds_keys;
            EXPECT_THAT(learn(count, in_turn({login})), IsEmpty());
            EXPECT_THAT(learn(count, in_turn({counted_login})), IsEmpty());
            EXPECT_THAT(learn(count, in_turn({login, login, login})), IsEmpty());
            EXPECT_THAT(learn(count, in_turn({login, {"app:session:@", "app:cart:@"}})), IsEmpty());
        }
    finds_keys_ = false;
    EXPECT_THAT(learn(1000, in_turn({{"cache:@", "cache:index"}})), IsEmpty());
}

TEST_F(RuleLearning, RandomKeysThatMeetASharedKeyStaySpreadOut) {
    finds_keys_ = false;
    Rng rng(1);
    for (const uint64_t users : {400, 1000, 100'000}) {
        const auto user = [&] { return fmt::format("app:user:{}", rng.below(users)); };
        EXPECT_THAT(learn(1000, [&](int) { return Keys{user(), "app:config"}; }), IsEmpty()) << users;
        EXPECT_THAT(learn(1000, [&](int) { return Keys{user(), user(), "app:ledger"}; }), IsEmpty()) << users;
    }
}

TEST_F(RuleLearning, AFewKeysInASecondStageMakeNoQueue) {
    finds_keys_ = false;
    const Keys login{"app:session:@", "app:sessions"}, guest{"app:session:@-guest", "app:sessions"};
    const Keys visitor{"app:session:@-visitor", "app:sessions"};
    EXPECT_THAT(learn(1000, in_turn({login, guest, guest, visitor, {"app:session:@", "app:admins"}})),
                IsEmpty());
}

const Keys kRqEnqueue{"rq:job:@", "rq:queues", "rq:queue:default"};
const Keys kRqStart{"rq:job:@", "rq:worker:a", "rq:wip:default"};
const Keys kRqFinish{"rq:job:@",    "rq:job:@:dependents", "rq:results:@",
                     "rq:worker:a", "rq:wip:default",      "rq:finished:default"};

TEST_F(RuleLearning, TheNodeOfAnRqWorkerLearnsItsNamespace) {
    finds_keys_ = false;
    EXPECT_THAT(learn(60, in_turn({kRqStart, kRqFinish, {"rq:worker:a", "rq:suspended"}})),
                ElementsAre("rq:*"));
}

TEST_F(RuleLearning, APrefixCoversOnlyTheJobsAndLaterKindsOfKeysJoinThem) {
    finds_keys_ = false;
    EXPECT_THAT(learn(200, in_turn({kRqEnqueue, kRqStart})),
                ElementsAre("rq:job:*", "rq:queue:default", "rq:queues", "rq:wip:default", "rq:worker:a"));
    EXPECT_THAT(learn(300, in_turn({kRqEnqueue, kRqStart, kRqFinish})),
                testing::IsSupersetOf({"rq:job:*", "rq:results:*", "rq:finished:default"}));
    for (const ColocationRule& rule : ring_.colocation.rules.all())
        EXPECT_EQ(rule.slot, slot_of("rq:queues")) << rule.keys.text;
}

TEST_F(RuleLearning, AScriptWithManyOwnKeysGetsTheirNamespaceWhateverItsJobsAreCalled) {
    EXPECT_THAT(learn(20, wide_jobs(1)), ElementsAre("bull:q0-mail:*"));
}

TEST_F(RuleLearning, EightyListsOfOnePopShareASlot) {
    Keys lists;
    for (int i = 0; i < 80; ++i) lists.push_back(fmt::format("queue:{}", i));
    EXPECT_THAT(learn(1000, always(lists)), SizeIs(80));
    for (const std::string& list : lists) EXPECT_EQ(slot_of(list), slot_of(lists.front()));
}

TEST_F(RuleLearning, AQuietQueueGetsARuleWhenASecondWindowShowsIt) {
    EXPECT_THAT(learn(100, wide_jobs(200)), IsEmpty());
    EXPECT_THAT(run(197, wide_jobs(200)), SizeIs(197));
    EXPECT_THAT(run(3, wide_jobs(200)), SizeIs(200));
    std::set<ShardId> shards;
    for (const ColocationRule& rule : ring_.colocation.rules.all()) shards.insert(shard_of(rule.slot));
    EXPECT_THAT(shards, SizeIs(200));
}

TEST_F(RuleLearning, QuietQueuesNeedSiblingsAndScriptsThatFindManyKeys) {
    EXPECT_THAT(learn(7, wide_jobs(7)), IsEmpty());
    EXPECT_THAT(learn(50, wide_jobs(50, "")), IsEmpty());
    EXPECT_THAT(learn(50, wide_jobs(50, "{tag}:")), IsEmpty());
    EXPECT_THAT(learn(50, jobs(50)), IsEmpty());
    finds_keys_ = false;
    EXPECT_THAT(learn(50, wide_jobs(50)), IsEmpty());
    finds_keys_ = true;
    facts_ = {.ordinary_uses = 100};
    EXPECT_THAT(learn(8, wide_jobs(8)), IsEmpty());
    facts_ = {};
    EXPECT_THAT(run(8, wide_jobs(8)), SizeIs(8));
}

TEST_F(RuleLearning, AQuietQueueIsForgottenAfterAMinute) {
    run(8, wide_jobs(8));
    for (int i = 0; i < 15; ++i) run(0, {});
    EXPECT_THAT(learner_.candidate_prefixes(), IsEmpty());
    EXPECT_THAT(run(8, wide_jobs(8)), IsEmpty());
}

TEST_F(RuleLearning, QuietQueuesLeaveRoomForBusyOnes) {
    learn(100, always({"a", "b"}));
    for (int i = 0; i < 3; ++i) learn(1000, wide_jobs(1000));
    EXPECT_THAT(ring_.colocation.rules.all(), SizeIs(QuietQueues::kMaxRules));
    EXPECT_THAT(learner_.candidate_prefixes(), IsEmpty());
    EXPECT_THAT(learn(100, jobs(1)), testing::IsSupersetOf({"a", "b", "bull:q0:*"}));
}

TEST_F(RuleLearning, RefusedQuietQueuesDoNotKeepABusyOneFromItsRule) {
    EXPECT_THAT(learn(300, wide_jobs(300, "tenant:")), IsEmpty());
    EXPECT_THAT(learn(100, jobs(1)), ElementsAre("bull:q0:*"));
}

TEST_F(RuleLearning, ALargeOrOtherwiseBusyPrefixStaysSpreadOut) {
    facts_ = {.bytes = RuleLearner::kMaxPrefixBytes + 1};
    EXPECT_THAT(learn(100, jobs(1)), IsEmpty());
    facts_ = {.ordinary_uses = 1000};
    EXPECT_THAT(learn(100, jobs(1)), IsEmpty());
    facts_ = {.ordinary_uses = 400};
    EXPECT_THAT(learn(100, jobs(1)), ElementsAre("bull:q0:*"));
}

TEST_F(RuleLearning, ALargeKeyStaysInPlace) {
    bytes_ = {{"b", RuleLearner::kMaxKeyBytes + 1}, {"c", RuleLearner::kMaxKeyBytes + 1}};
    EXPECT_THAT(learn(100, always({"b", "c"})), IsEmpty());
    learn(100, always({"a", "b"}));
    EXPECT_EQ(slot_of("a"), key_slot("b"));
}

TEST_F(RuleLearning, APrefixKeepsItsSlot) {
    learn(100, jobs(2));
    learn(100, always({"bull:q0:wait", "bull:q1:wait"}));
    EXPECT_NE(slot_of("bull:q0:wait"), slot_of("bull:q1:wait"));
}

TEST_F(RuleLearning, GroupsMergeAsWholesAndManualRulesStay) {
    apply({{{{"manual"}, 1}, {{"other"}, 2}}});
    learn(100, always({"a", "b"}));
    learn(100, always({"b", "manual"}));
    learn(100, always({"manual", "other"}));
    EXPECT_THAT((std::vector{slot_of("a"), slot_of("b"), slot_of("manual"), slot_of("other")}),
                ElementsAre(1, 1, 1, 2));
}

}  // namespace
}  // namespace torc
