// Search through any node, while nodes crash, freeze and lose their links.
#include <fmt/format.h>
#include <gmock/gmock.h>

#include <set>

#include "node/search/definition_exchange.h"
#include "resp/reply_reader.h"
#include "resp/reply_tree.h"
#include "tests/model_runs.h"
#include "tests/sim/cluster_modes_fixture.h"

namespace torc {
namespace search_test_cc {

class SearchUnderFaults : public ClusterModesFixture {
  protected:
    using Names = std::set<std::string>;

    /// The reply, or nothing if none has come within two simulated minutes.
    std::string answer(unsigned machine, const std::string& line) {
        const Reply reply = SimClusterFixture::send(machine, 1, line);
        for (int step = 0; step < 12'000 && reply_size(*reply) == 0; ++step) cluster_.run_for(10 * kMs);
        return *reply;
    }
    unsigned any_machine_but(unsigned victim) {
        const auto others = static_cast<unsigned>(cluster_.size() - 1);
        return (victim + 1 + static_cast<unsigned>(cluster_.rng.below(others))) % (others + 1);
    }

    /// Adds a document, or deletes one. After an error it may be there or not.
    void change_document(unsigned machine) {
        const bool deletes = !present_.empty() && cluster_.rng.below(4) == 0;
        const std::string key = deletes ? *present_.begin() : fmt::format("doc:{}", ++documents_);
        const std::string reply = answer(machine, deletes ? "DEL " + key : "HSET " + key + " t a");
        present_.erase(key);
        if (!reply.starts_with(':')) in_doubt_.insert(key);
        if (reply.starts_with(':') && !deletes) present_.insert(key);
    }

    /// Returns false if the query got an error.
    bool check_query(unsigned machine) {
        const std::string bytes = answer(machine, "FT.SEARCH i @t:{a} NOCONTENT LIMIT 0 10000");
        if (!bytes.starts_with('*')) {
            EXPECT_THAT(bytes, testing::ContainsRegex("^-(NOREPLICAS|TRYAGAIN|LOADING)"));
            return false;
        }
        const ReplyTree reply = reply_tree(bytes);
        Names found;
        for (const ReplyTree& key : std::span(reply.items).subspan(1)) found.insert(key.text);
        EXPECT_EQ(reply.items.front().number(), std::ssize(found));
        EXPECT_EQ(reply.items.size(), found.size() + 1);
        std::erase_if(found, [this](const std::string& key) { return in_doubt_.contains(key); });
        EXPECT_EQ(found, present_);
        return true;
    }

    /// Returns what ends the fault.
    std::function<void()> hurt(unsigned victim, uint64_t kind) {
        if (kind == 0) {
            cluster_.crash(victim);
            return [this, victim] { ASSERT_TRUE(cluster_.start(victim)); };
        }
        if (kind == 1) {
            cluster_.freeze(victim);
            return [this, victim] { cluster_.thaw(victim); };
        }
        for (unsigned other = 0; other < cluster_.size(); ++other) {
            if (other == victim) continue;
            cluster_.net.stall(victim, other, cluster_.events.now_us() + 6 * kS);
            cluster_.net.stall(other, victim, cluster_.events.now_us() + 6 * kS);
        }
        return [] {};
    }

    Names present_, in_doubt_;
    int documents_ = 0;
};

TEST_P(SearchUnderFaults, AQueryHasAllHitsOrFails) {
    ASSERT_EQ(answer(b_, "FT.CREATE i PREFIX 1 doc: SCHEMA t TAG"), "+OK\r\n");
    for (uint64_t round = 0; round < 3 + model_runs(9) && !HasFailure(); ++round) {
        const auto victim = static_cast<unsigned>(round < 3 ? a_ : cluster_.rng.below(cluster_.size()));
        for (int i = 0; i < 10; ++i) change_document(any_machine_but(victim));
        const std::function<void()> heal = hurt(victim, round % 3);
        int answered = 0;
        for (int i = 0; i < 15; ++i) {
            change_document(any_machine_but(victim));
            answered += check_query(any_machine_but(victim)) ? 1 : 0;
        }
        EXPECT_GE(answered, 10) << "round " << round;
        heal();
        // The victim has missed writes, and must not answer by its own copy.
        for (int tries = 0; !check_query(victim); cluster_.run_for(100 * kMs)) ASSERT_LT(++tries, 300);
        for (int step = 0; step < 600 && !cluster_.is_quiet(); ++step) cluster_.run_for(100 * kMs);
    }
    for (unsigned machine = 0; machine < cluster_.size(); ++machine) EXPECT_TRUE(check_query(machine));
    EXPECT_GT(present_.size(), 20U);
}

TEST_P(SearchUnderFaults, ANodeThatHasMissedADropNeverAnswersFromTheIndex) {
    // The returns fall on different moments between two periodic exchanges.
    for (int64_t absence_ms = 0; absence_ms < 2000 && !HasFailure(); absence_ms += 500) {
        ASSERT_EQ(answer(b_, "FT.CREATE i PREFIX 1 doc: SCHEMA t TAG"), "+OK\r\n");
        ASSERT_TRUE(check_query(a_));
        isolate(a_);
        cluster_.run_for(3 * kS + absence_ms * kMs);
        const int64_t began_us = cluster_.events.now_us();
        ASSERT_EQ(answer(b_, "FT.DROPINDEX i"), "+OK\r\n");
        EXPECT_GE(cluster_.events.now_us() - began_us, DefinitionExchange::kLeaseMs * kMs);
        cluster_.net.heal();
        std::string reply;
        for (int tries = 0; !reply.contains("no such index"); cluster_.run_for(20 * kMs)) {
            reply = answer(a_, "FT.SEARCH i *");
            ASSERT_TRUE(reply.starts_with('-') && ++tries < 1000) << reply;
        }
        for (int step = 0; step < 600 && !cluster_.is_quiet(); ++step) cluster_.run_for(100 * kMs);
    }
}

INSTANTIATE_TEST_SUITE_P(Modes, SearchUnderFaults,
                         testing::Values(ClusterMode{false, false, 3}, ClusterMode{true, false, 3},
                                         ClusterMode{false, true, 5}, ClusterMode{true, true, 5}),
                         testing::PrintToStringParamName());

}  // namespace search_test_cc
}  // namespace torc
