#include "verify/linearizability.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "base/random/rng.h"
#include "tests/verify/history_builder.h"

namespace torc::verify {
namespace {

TEST(Linearizability, OverlappingWritesMayTakeEitherOrder) {
    HistoryBuilder h(kRegisterModel);
    const size_t first = h.send("set", 1);
    h.call("set", 2, {kOk});
    h.reply(first, {kOk});
    EXPECT_TRUE(h.allows("read-all", 0, {1}));
    EXPECT_TRUE(h.allows("read-all", 0, {2}));
    h.call("read-all", 0, {1});
    EXPECT_FALSE(h.allows("read-all", 0, {2}));
}

TEST(Linearizability, AWriteInFlightCannotBeSeenAndThenUnseen) {
    HistoryBuilder h(kRegisterModel);
    h.send("set", 1);
    h.call("read-all", 0, {1});
    EXPECT_TRUE(h.is_valid());
    EXPECT_FALSE(h.allows("read-all", 0, {kNil}));
}

TEST(Linearizability, AnUnknownWriteTakesEffectLateOrNeverButNotTwice) {
    HistoryBuilder h(kCounterModel);
    h.fail(h.send("increment"), Effect::unknown);
    h.call("increment", 0, {1});
    EXPECT_TRUE(h.allows("read-all", 0, {1}));
    EXPECT_TRUE(h.allows("read-all", 0, {2}));
    EXPECT_FALSE(h.allows("read-all", 0, {3}));
}

TEST(Linearizability, AnUnknownWriteTakesNoEffectBeforeItIsSent) {
    HistoryBuilder h(kRegisterModel);
    h.call("read-all", 0, {1});
    h.fail(h.send("set", 1), Effect::unknown);
    EXPECT_FALSE(h.is_valid());
}

TEST(Linearizability, ARefusedWriteTakesNoEffect) {
    HistoryBuilder h(kRegisterModel);
    h.fail(h.send("set", 1), Effect::not_applied);
    EXPECT_TRUE(h.allows("read-all", 0, {kNil}));
    EXPECT_FALSE(h.allows("read-all", 0, {1}));
}

TEST(Linearizability, APipelineKeepsItsOrder) {
    for (const bool is_pipelined : {false, true}) {
        HistoryBuilder h(kRegisterModel);
        h.call("set", 1, {kOk});
        const size_t read = h.send("read-all");
        const size_t deletion = is_pipelined ? h.pipeline("delete") : h.send("delete");
        h.reply(read, {kNil});
        h.reply(deletion, {1});
        EXPECT_EQ(h.is_valid(), !is_pipelined);
    }
}

TEST(Linearizability, AnUnknownWriteDoesNotFollowALaterRequestOfItsPipeline) {
    HistoryBuilder h(kRegisterModel);
    const size_t first = h.send("set", 1), second = h.pipeline("set", 2);
    h.fail(first, Effect::unknown);
    h.reply(second, {kOk});
    EXPECT_TRUE(h.allows("read-all", 0, {2}));
    EXPECT_FALSE(h.allows("read-all", 0, {1}));
}

TEST(Linearizability, ASearchBeyondItsLimitsIsUndecided) {
    HistoryBuilder h(kQueueModel);
    for (int64_t i = 1; i <= 8; ++i) h.fail(h.send("push", i), Effect::unknown);
    h.call("pop", 0, {9});
    EXPECT_EQ(check_linearizable(h.history, 100).verdict, Verdict::undecided);
    for (size_t i = 0; i < kMaxUnknownWrites; ++i) h.send("pop");
    EXPECT_EQ(check_linearizable(h.history).explanation,
              "key could not be checked: the history is too long (1 operations, 72 writes with an unknown "
              "outcome)");
}

TEST(Linearizability, AViolationIsExplained) {
    HistoryBuilder h(kLockModel);
    h.call("acquire", 1, {kOk});
    h.fail(h.send("release", 0, {1}), Effect::not_applied);
    h.call("acquire", 2, {kOk});
    EXPECT_EQ(check_linearizable(h.history).explanation,
              "key is not linearizable\n"
              "  the longest valid order ends with:\n"
              "    0.0010 to 0.0020 s, client 1 at node 0: SET k 1 NX -> OK\n"
              "  none of these can come next:\n"
              "    0.0050 to 0.0060 s, client 3 at node 0: SET k 2 NX -> OK, expected nil\n"
              "  writes that failed:\n"
              "    0.0030 to 0.0040 s, client 2 at node 0: EVAL release 1 k 1 -> NOREPLICAS (not applied)");
}

bool is_valid_order(const std::vector<RecordedOperation>& operations, const std::vector<size_t>& order) {
    Numbers state;
    for (size_t n = 0; n < order.size(); ++n) {
        const RecordedOperation& now = operations[order[n]];
        const Numbers reply = now.request.kind->apply(now.request, state);
        if (now.result.effect == Effect::applied && reply != now.result.reply) return false;
        for (size_t m = n + 1; m < order.size(); ++m) {
            const RecordedOperation& later = operations[order[m]];
            if (later.result.effect == Effect::applied && later.completed < now.invoked) return false;
            if (later.source.client == now.source.client && order[m] < order[n]) return false;
        }
    }
    return true;
}

/// Follows the definition: tries every order of every selection that has all acknowledged operations.
bool has_valid_order(const std::vector<RecordedOperation>& operations) {
    for (unsigned selection = 0; selection < 1U << operations.size(); ++selection) {
        std::vector<size_t> order;
        bool is_complete = true;
        for (size_t i = 0; i < operations.size(); ++i) {
            if ((selection >> i & 1) != 0)
                order.push_back(i);
            else if (operations[i].result.effect == Effect::applied)
                is_complete = false;
        }
        for (bool has_next = is_complete; has_next; has_next = std::ranges::next_permutation(order).found)
            if (is_valid_order(operations, order)) return true;
    }
    return false;
}

HistoryBuilder random_queue_history(Rng& rng) {
    HistoryBuilder h(kQueueModel);
    std::vector<size_t> open;
    bool may_pipeline = false;
    for (int64_t sent = 0; sent < 5 || !open.empty();) {
        if (sent < 5 && (open.empty() || rng.one_in(2))) {
            const char* const kind = rng.one_in(2) ? "push" : "pop";
            ++sent;
            open.push_back(may_pipeline && rng.one_in(2) ? h.pipeline(kind, sent) : h.send(kind, sent));
            may_pipeline = true;
            continue;
        }
        may_pipeline = false;
        const size_t operation = open.front();
        open.erase(open.begin());
        const auto number = static_cast<int64_t>(rng.below(3));
        if (rng.one_in(2))
            h.fail(operation, Effect::unknown);
        else
            h.reply(operation, {number == 0 ? kNil : number});
    }
    return h;
}

TEST(Linearizability, AgreesWithTryingEveryOrder) {
    Rng rng(1);
    int valid = 0;
    for (int round = 0; round < 1500; ++round) {
        const HistoryBuilder h = random_queue_history(rng);
        ASSERT_EQ(h.is_valid(), has_valid_order(h.history.operations())) << round;
        valid += h.is_valid() ? 1 : 0;
    }
    EXPECT_GT(valid, 150);
    EXPECT_LT(valid, 1350);
}

}  // namespace
}  // namespace torc::verify
