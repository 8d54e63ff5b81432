#include "transaction/rule_learner.h"

#include <fmt/format.h>
#include <gmock/gmock.h>

#include "base/random/rng.h"

namespace torc {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

class RuleLearning : public testing::Test {
  protected:
    using Transaction = std::function<std::vector<std::string>(int number)>;

    RuleLearning() {
        for (NodeId id = 2; id <= 5; ++id) ring_ = *finish_move(*begin_join(ring_, {id, "dc", "rack", 4}));
    }

    /// Runs one window, and returns the ring's patterns after it.
    std::vector<std::string> run(int count, const Transaction& keys_of) {
        TransactionSampler sampler;
        for (int i = 0; i < count; ++i) {
            SampledKeys keys;
            for (const std::string& key : keys_of(next_++)) keys[key] = bytes_[key];
            if (sampler.count()) sampler.add(keys);
        }
        const std::set<std::string> counted = learner_.candidate_prefixes();
        apply({learner_.end_window(sampler.end_window(), RingTable(ring_), [&](const std::string& prefix) {
            EXPECT_TRUE(counted.contains(prefix)) << prefix;
            return facts_;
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
    EXPECT_THAT(learn(5000, jobs(20)), testing::AllOf(testing::SizeIs(20), testing::Contains("bull:q7:*")));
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
