#include "verify/model.h"

#include <gtest/gtest.h>

#include <numeric>

#include "tests/verify/history_builder.h"

namespace torc::verify {
namespace {

Numbers consecutive(int64_t first, int64_t last) {
    Numbers numbers(static_cast<size_t>(last - first + 1));
    std::iota(numbers.begin(), numbers.end(), first);
    return numbers;
}

TEST(Models, AllCanBeReadAndDeleted) {
    for (const DataModel* model : all_models()) {
        ASSERT_NE(model->find("read-all"), nullptr) << model->name;
        ASSERT_NE(model->find("delete"), nullptr) << model->name;
        for (const RequestKind& kind : model->kinds) {
            Numbers state;
            kind.apply({.kind = &kind, .value = 7}, state);
            EXPECT_TRUE(kind.writes || state.empty()) << kind.name;
            model->find("delete")->apply({}, state);
            EXPECT_TRUE(state.empty()) << kind.name;
        }
    }
}

TEST(RegisterModel, AReadSeesTheLastWrite) {
    HistoryBuilder h(kRegisterModel);
    h.call("set", 1, {kOk});
    h.call("swap", 2, {1});
    EXPECT_TRUE(h.allows("read-all", 0, {2}));
    EXPECT_FALSE(h.allows("read-all", 0, {1}));
    EXPECT_FALSE(h.allows("read-all", 0, {kNil}));
}

TEST(RegisterModel, ADeletedValueStaysGone) {
    HistoryBuilder h(kRegisterModel);
    h.call("set", 1, {kOk});
    EXPECT_FALSE(h.allows("delete", 0, {0}));
    h.call("delete", 0, {1});
    EXPECT_TRUE(h.allows("read-all", 0, {kNil}));
    EXPECT_FALSE(h.allows("read-all", 0, {1}));
}

TEST(RegisterModel, OnlyOneCompareAndSetWins) {
    HistoryBuilder h(kRegisterModel);
    h.call("set", 1, {kOk});
    h.call("compare-and-set", 2, {1}, {1});
    EXPECT_TRUE(h.allows("compare-and-set", 3, {0}, {1}));
    EXPECT_FALSE(h.allows("compare-and-set", 3, {1}, {1}));
}

TEST(LockModel, ALockHasOneHolder) {
    HistoryBuilder h(kLockModel);
    h.call("acquire", 1, {kOk});
    EXPECT_TRUE(h.allows("acquire", 2, {kNil}));
    EXPECT_FALSE(h.allows("acquire", 2, {kOk}));
    EXPECT_FALSE(h.allows("release", 0, {1}, {2}));
}

TEST(LockModel, AReleasedLockIsNotRefused) {
    HistoryBuilder h(kLockModel);
    h.call("acquire", 1, {kOk});
    h.call("release", 0, {1}, {1});
    EXPECT_TRUE(h.allows("acquire", 2, {kOk}));
    EXPECT_FALSE(h.allows("acquire", 2, {kNil}));
}

TEST(LockModel, ALeaseMayExpireButDoesNotComeBack) {
    HistoryBuilder h(kLockModel);
    h.call("lease", 1, {kOk});
    EXPECT_TRUE(h.allows("read-all", 0, {1}));
    EXPECT_TRUE(h.allows("acquire", 2, {kOk}));
    h.call("read-all", 0, {kNil});
    EXPECT_TRUE(h.is_valid());
    EXPECT_FALSE(h.allows("read-all", 0, {1}));
}

TEST(CounterModel, NoIdIsRepeatedOrSkipped) {
    HistoryBuilder h(kCounterModel);
    h.call("increment", 0, {1});
    EXPECT_TRUE(h.allows("increment", 0, {2}));
    EXPECT_FALSE(h.allows("increment", 0, {1}));
    EXPECT_FALSE(h.allows("increment", 0, {3}));
}

TEST(QueueModel, JobsComeOutOnceAndInOrder) {
    HistoryBuilder h(kQueueModel);
    h.call("push", 1, {1});
    h.call("push", 2, {2});
    EXPECT_FALSE(h.allows("pop", 0, {2}));
    h.call("pop", 0, {1});
    EXPECT_TRUE(h.allows("blocking-pop", 0, {2}));
    EXPECT_FALSE(h.allows("blocking-pop", 0, {1}));
    EXPECT_FALSE(h.allows("blocking-pop", 0, {kNil}));
}

TEST(QueueModel, ABlockingPopThatTimedOutTookNothing) {
    HistoryBuilder h(kQueueModel);
    const size_t pop = h.send("blocking-pop");
    h.call("push", 1, {1});
    h.reply(pop, {kNil});
    EXPECT_TRUE(h.allows("read-all", 0, {1}));
    EXPECT_FALSE(h.allows("read-all", 0, {}));
}

TEST(LongQueueModel, EveryElementCounts) {
    HistoryBuilder h(kLongQueueModel);
    h.call("fill", 1, {150});
    h.call("pop-many", 0, consecutive(1, 40));
    h.call("requeue", 0, {41});
    Numbers rest = consecutive(42, 150);
    rest.push_back(41);
    EXPECT_TRUE(h.allows("read-all", 0, rest));
    std::swap(rest[50], rest[51]);
    EXPECT_FALSE(h.allows("read-all", 0, rest));
    EXPECT_FALSE(h.allows("length", 0, {109}));
}

TEST(HashModel, FieldsThatNobodyTouchesMustStay) {
    HistoryBuilder h(kHashModel);
    h.call("fill", 1, {150});
    h.call("remove", 0, {1});
    EXPECT_FALSE(h.allows("get", 0, {1}));
    h.call("set-if-absent", 151, {1});
    EXPECT_FALSE(h.allows("set-if-absent", 152, {1}));
    EXPECT_TRUE(h.allows("set", 152, {0}));
    EXPECT_TRUE(h.allows("read-all", 0, consecutive(2, 151)));
    EXPECT_FALSE(h.allows("read-all", 0, consecutive(3, 151)));
}

TEST(StreamModel, AnEntryIsDeliveredOnceAndStaysPending) {
    HistoryBuilder h(kStreamModel);
    h.call("add", 5, {1});
    h.call("add", 6, {2});
    h.call("deliver", 0, {5});
    EXPECT_TRUE(h.allows("deliver", 0, {6}));
    EXPECT_FALSE(h.allows("deliver", 0, {5}));
    EXPECT_FALSE(h.allows("acknowledge", 0, {kNil}));
    EXPECT_TRUE(h.allows("read-all", 0, {1, 5, 6}));
    h.call("acknowledge", 0, {5});
    EXPECT_TRUE(h.allows("read-all", 0, {0, 5, 6}));
}

TEST(AccountsModel, ATransferIsSeenWholeOrNotAtAll) {
    for (const char* kind : {"transfer", "script-transfer"}) {
        HistoryBuilder h(kAccountsModel);
        h.call("set-two", 10, {kOk});
        h.fail(h.send(kind, 3), Effect::unknown);
        EXPECT_TRUE(h.allows("read-all", 0, {10, 10, kNil, kNil}));
        EXPECT_TRUE(h.allows("read-all", 0, {7, 13, kNil, kNil}));
        EXPECT_FALSE(h.allows("read-all", 0, {7, 10, kNil, kNil}));
        EXPECT_FALSE(h.allows("read-two", 0, {10, 13}));
    }
}

TEST(AccountsModel, AWatchedTransactionRunsOnlyOnTheValuesThatItRead) {
    HistoryBuilder h(kAccountsModel);
    h.call("set-two", 10, {kOk});
    h.call("watch", 0, {10, 10});
    EXPECT_TRUE(h.allows("watched-transfer", 3, {7, 13}, {10, 10}));
    h.call("deposit", 5, {15});
    EXPECT_FALSE(h.allows("watched-transfer", 3, {12, 13}, {10, 10}));
}

TEST(ListsModel, ConcurrentTransactionsHaveOneOrderOnAllKeys) {
    HistoryBuilder h(kListsModel);
    h.send("append-two", 1);
    h.send("append-two", 2);
    EXPECT_TRUE(h.allows("read-all", 0, {1, 2, 0, 1, 2, 0, 0}));
    EXPECT_TRUE(h.allows("read-all", 0, {2, 1, 0, 2, 1, 0, 0}));
    EXPECT_FALSE(h.allows("read-all", 0, {1, 2, 0, 2, 1, 0, 0}));
    EXPECT_FALSE(h.allows("read-all", 0, {1, 0, 0, 0}));
}

TEST(ListsModel, WriteSkewIsAViolation) {
    for (const int64_t seen : {kNil, int64_t{2}}) {
        HistoryBuilder h(kListsModel);
        const size_t earlier = h.send("append-and-read", 1);
        std::swap(h.first, h.second);
        h.call("append-and-read", 2, {1, kNil});
        h.reply(earlier, {1, seen});
        EXPECT_EQ(h.is_valid(), seen == 2);
    }
}

TEST(ListsModel, AMovedElementIsInExactlyOneList) {
    for (const char* kind : {"move", "blocking-move", "rename"}) {
        HistoryBuilder h(kListsModel);
        h.call("append-and-read", 7, {1, kNil});
        h.fail(h.send(kind), Effect::unknown);
        EXPECT_TRUE(h.allows("read-all", 0, {7, 0, 0, 0}));
        EXPECT_TRUE(h.allows("read-all", 0, {0, 7, 0, 0}));
        EXPECT_FALSE(h.allows("read-all", 0, {7, 0, 7, 0, 0}));
        EXPECT_FALSE(h.allows("pop", 0, {kNil}));
        EXPECT_FALSE(h.allows("delete", 0, {2}));
    }
}

}  // namespace
}  // namespace torc::verify
