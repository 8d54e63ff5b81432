#include "sim/key_scenario.h"

#include <gmock/gmock.h>

#include <algorithm>

#include "cluster_fixture.h"
#include "requests_fixture.h"

namespace torc {
namespace {

class KeyScenarios : public testing::Test {
  protected:
    /// The scenario's write is acknowledged at 1,010 ms.
    void begin(std::string_view name) {
        const KeyScenario& scenario = *std::ranges::find(key_scenarios(), name, &KeyScenario::name);
        run_ = {.scenario = &scenario, .key = "k"};
        run_.write = acknowledged_request(1000, 1010, std::string(scenario.write.answer));
    }
    std::string verdict() const {
        GuaranteeFindings findings;
        judge_scenario(run_, exemptions_, findings);
        return findings.wrong.empty() ? "" : findings.wrong.front();
    }

    ScenarioRun run_;
    Exemptions exemptions_;
};

TEST_F(KeyScenarios, ARenewedKeyMustSurviveUnlessDataWasLost) {
    begin("expire");
    run_.reads = {acknowledged_request(3000, 3001, "v"),
                  failed_request(4000, 4001, verify::Effect::not_applied)};
    EXPECT_EQ(verdict(), "");
    run_.reads.push_back(acknowledged_request(5000, 5001, "nil"));
    EXPECT_THAT(verdict(), testing::HasSubstr("a renewed key or field is gone"));
    exemptions_.note_data_loss(2 * kSecond);
    EXPECT_EQ(verdict(), "");
}

TEST_F(KeyScenarios, OnlyAnEarlierWriteInDoubtMayUndoAnAcknowledgedOne) {
    begin("session");
    run_.reads = {acknowledged_request(5000, 5001, "v")};
    run_.rivals = {failed_request(900, 2900, verify::Effect::unknown)};
    EXPECT_EQ(verdict(), "");
    run_.rivals = {failed_request(900, 2900, verify::Effect::not_applied)};
    EXPECT_THAT(verdict(), testing::HasSubstr("was undone"));
    run_.rivals = {failed_request(1100, 3100, verify::Effect::unknown)};
    EXPECT_THAT(verdict(), testing::HasSubstr("was undone"));
}

TEST_F(KeyScenarios, ARivalMaySucceedOnlyBeforeAWriteThatItDoesNotExclude) {
    begin("session");
    run_.rivals = {acknowledged_request(900, 1020, "1")};
    EXPECT_EQ(verdict(), "");
    run_.rivals = {acknowledged_request(1100, 1101, "1")};
    EXPECT_THAT(verdict(), testing::HasSubstr("a condition missed"));
    begin("lock");
    run_.rivals = {acknowledged_request(900, 901, "OK")};
    EXPECT_THAT(verdict(), testing::HasSubstr("a condition missed"));
}

TEST_F(KeyScenarios, AConditionMaySeeAnEarlierWriteInDoubtButNoLockIsGivenTwice) {
    begin("session");
    run_.rivals = {failed_request(900, 2900, verify::Effect::unknown), acknowledged_request(3000, 3001, "1")};
    EXPECT_EQ(verdict(), "");
    run_.rivals[0] = failed_request(1100, 2900, verify::Effect::unknown);
    EXPECT_THAT(verdict(), testing::HasSubstr("a condition missed"));
    begin("lock");
    run_.rivals = {failed_request(900, 2900, verify::Effect::unknown),
                   acknowledged_request(3000, 3001, "OK")};
    EXPECT_THAT(verdict(), testing::HasSubstr("a condition missed"));
}

/// A row with a wrong command or answer would check nothing.
class KeyScenarioRows : public SimClusterFixture {
  protected:
    KeyScenarioRows() : SimClusterFixture({.varies_paging = false}) { form(1); }

    std::string answer_to(const ScenarioRun& run, const ScenarioStep& step) {
        std::string answer;
        if (step.command.empty()) return answer;
        requests_.send(0, run.command_of(step), [&](const SimRequest& request) {
            EXPECT_TRUE(request.is_acknowledged()) << describe(request);
            answer = request.answer();
        });
        while (!requests_.is_idle()) cluster_.run_for(kMs);
        return answer;
    }

    SimRequests requests_{cluster_, 1};
};

TEST_F(KeyScenarioRows, TheReadShowsTheWriteAfterARival) {
    for (const KeyScenario& scenario : key_scenarios()) {
        SCOPED_TRACE(scenario.name);
        const ScenarioRun run{.scenario = &scenario, .key = std::string(scenario.name), .ttl_ms = 100};
        EXPECT_EQ(answer_to(run, scenario.create), scenario.create.answer);
        EXPECT_EQ(answer_to(run, scenario.write), scenario.write.answer);
        cluster_.run_for(200 * kMs);
        if (const std::string answer = answer_to(run, scenario.rival); !answer.empty()) {
            EXPECT_NE(answer, scenario.rival.answer);
        }
        EXPECT_EQ(answer_to(run, scenario.read), scenario.read.answer);
    }
}

TEST_F(KeyScenarioRows, TheReadAndTheRivalRevealAMissingWrite) {
    for (const KeyScenario& scenario : key_scenarios()) {
        SCOPED_TRACE(scenario.name);
        const ScenarioRun run{.scenario = &scenario, .key = std::string(scenario.name), .ttl_ms = 100};
        answer_to(run, scenario.create);
        cluster_.run_for(200 * kMs);
        if (const std::string answer = answer_to(run, scenario.rival); !scenario.rival.answer.empty()) {
            EXPECT_EQ(answer, scenario.rival.answer);
        }
        EXPECT_NE(answer_to(run, scenario.read), scenario.read.answer);
    }
}

}  // namespace
}  // namespace torc
