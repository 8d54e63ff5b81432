#include "node/routing/retry_order.h"

#include <gtest/gtest.h>

#include <initializer_list>
#include <string>

namespace torc {
namespace {

class Retries : public testing::Test {
  protected:
    using Verdict = RetryOrder::Verdict;
    using Keys = std::initializer_list<std::string_view>;
    static constexpr uint64_t kTopology = 1, kNextTopology = 2;
    static constexpr std::string_view kAnyKey = "*";

    RetryOrder::Place add(Keys names, bool writes) {
        TouchedKeys keys;
        for (const std::string_view name : names) name == kAnyKey ? keys.add_any() : keys.add(name);
        return order_.add({.keys = keys, .writes = writes}, kTopology);
    }
    RetryOrder::Place read(Keys names) { return add(names, false); }
    RetryOrder::Place write(Keys names) { return add(names, true); }

    RetryOrder order_;
};

TEST_F(Retries, AReadDependsOnTheFateOfALaterWriteToItsKey) {
    const auto get = read({"k"}), other = read({"j"}), del = write({"a", "k", "z"});
    order_.note_returned(get);
    EXPECT_EQ(order_.judge(get, kTopology), Verdict::wait);
    EXPECT_EQ(order_.judge(other, kTopology), Verdict::send);
    order_.note_returned(del);
    EXPECT_EQ(order_.judge(get, kTopology), Verdict::send);
    order_.note_sent_again(del, kTopology);
    order_.note_ended(del, true);  // in doubt
    EXPECT_EQ(order_.judge(get, kTopology), Verdict::refuse);
    EXPECT_EQ(order_.judge(other, kTopology), Verdict::send);
}

TEST_F(Retries, ALaterReadOrAWriteThatNeverRanIsHarmless) {
    const auto get = read({"k"}), second = read({"k"}), del = write({"k"});
    order_.note_ended(second, false);
    order_.note_returned(del);
    order_.note_ended(del, true);
    EXPECT_EQ(order_.judge(get, kTopology), Verdict::send);
}

TEST_F(Retries, AScriptRefusesEveryReadButOnlyTheWritesOfItsKeys) {
    const auto get = read({"j"}), set = write({"j"}), incr = write({"k"}), script = write({"k", kAnyKey});
    order_.note_returned(set);
    order_.note_ended(script, false);
    EXPECT_EQ(order_.judge(get, kTopology), Verdict::refuse);
    EXPECT_EQ(order_.judge(set, kTopology), Verdict::send);
    EXPECT_EQ(order_.judge(incr, kTopology), Verdict::refuse);
}

TEST_F(Retries, NoneOvertakesAnEarlierCommandThatTookAnotherWay) {
    const auto set = write({"k"}), get = read({"k"});
    EXPECT_EQ(order_.judge(get, kTopology), Verdict::send);
    EXPECT_EQ(order_.judge(get, kNextTopology), Verdict::wait);
    order_.note_returned(set);
    EXPECT_EQ(order_.judge(get, kTopology), Verdict::wait);
    order_.note_sent_again(set, kNextTopology);
    EXPECT_EQ(order_.judge(get, kNextTopology), Verdict::send);
    order_.note_ended(set, false);
    EXPECT_EQ(order_.judge(get, kTopology), Verdict::send);
}

TEST_F(Retries, ThePartsOfOneCommandWaitOnlyForOtherCommands) {
    const auto part = [this](uint64_t reply) {
        TouchedKeys keys;
        keys.add_any();
        return order_.add({.keys = keys, .writes = true, .reply = reply}, kTopology);
    };
    const auto first = part(1), second = part(1), next = part(2);
    for (const auto place : {first, second, next}) order_.note_returned(place);
    EXPECT_EQ(order_.judge(second, kTopology), Verdict::send);
    EXPECT_EQ(order_.judge(next, kTopology), Verdict::wait);
}

TEST(TouchedKeys, TooManyCountAsAnyKey) {
    TouchedKeys many, other;
    other.add("other");
    for (size_t i = 0; i < TouchedKeys::kMaxKeys; ++i) many.add(std::to_string(i));
    EXPECT_FALSE(many.may_share_key(other));
    many.add("one more");
    EXPECT_TRUE(many.may_share_key(other));
}

}  // namespace
}  // namespace torc
