#include "verify/key_rotation.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>

#include "verify/verify_tally.h"

namespace torc::verify {
namespace {

/// Clients, and a server that runs their requests on the models at random moments.
class ModelServer {
  public:
    struct Faults {
        uint64_t in_doubt_one_in = 0;  // pipelines whose replies are lost
        bool revives_deleted_keys = false;
        bool is_down = false;
    };

    explicit ModelServer(KeyRotation::Options options) : rotation(std::move(options), 1) {}

    void run(int steps) {
        for (int i = 0; i < steps; ++i, now_us += 1000)
            step(static_cast<unsigned>(rng_.below(clients_.size())));
        for (const KeyHistory& history : rotation.take_finished()) {
            const HistoryVerdict verdict = check_linearizable(history);
            most_configurations = std::max(most_configurations, verdict.configurations);
            tally.count(verdict);
        }
    }

    void finish() {
        rotation.wind_down(now_us);
        for (int i = 0; i < 100 && rotation.unfinished() != 0; ++i) run(1000);
    }

    KeyRotation rotation;
    Faults faults;
    VerifyTally tally;
    std::map<std::string, Numbers> data;
    size_t most_configurations = 0;
    int64_t now_us = 0;

  private:
    struct Pipeline {
        KeyAssignment assignment;
        size_t first_index = 0;
        std::vector<RequestResult> results;
    };

    void step(unsigned client) {
        Pipeline& pipeline = clients_[client];
        if (pipeline.assignment.keys == nullptr) return send(client);
        const bool is_lost = faults.in_doubt_one_in != 0 && rng_.one_in(faults.in_doubt_one_in);
        if (!is_lost && pipeline.results.size() < pipeline.assignment.requests.size())
            return execute(pipeline);
        KeyHistory& history = pipeline.assignment.keys->history;
        for (size_t i = 0; i < pipeline.assignment.requests.size(); ++i) {
            history.complete(pipeline.first_index + i,
                             is_lost ? RequestResult{.error = "timeout"} : pipeline.results[i], now_us);
            tally.count(history.operations()[pipeline.first_index + i]);
        }
        rotation.release(std::exchange(pipeline, {}).assignment.keys, now_us);
    }

    void send(unsigned client) {
        Pipeline& pipeline = clients_[client];
        pipeline.assignment = rotation.assign(now_us);
        if (pipeline.assignment.keys == nullptr) return;
        KeyHistory& history = pipeline.assignment.keys->history;
        pipeline.first_index = history.operations().size();
        for (const ClientRequest& request : pipeline.assignment.requests)
            history.invoke(request, {client, 0, static_cast<uint64_t>(now_us)}, now_us);
    }

    void execute(Pipeline& pipeline) {
        const ClientRequest& request = pipeline.assignment.requests[pipeline.results.size()];
        if (faults.is_down) return pipeline.results.push_back({Effect::not_applied, {}, "NOREPLICAS"});
        const std::string& name = pipeline.assignment.keys->history.name();
        Numbers state = data[name];
        pipeline.results.push_back({Effect::applied, request.kind->apply(request, state)});
        if (faults.revives_deleted_keys && pipeline.assignment.keys->is_closing) return;
        data[name] = state;
        if (state.empty()) data.erase(name);
    }

    Rng rng_{2};
    std::array<Pipeline, 12> clients_;
};

TEST(KeyRotation, ACorrectServerPassesAndKeepsNoKey) {
    ModelServer server({.prefix = "p:"});
    server.run(20'000);
    EXPECT_TRUE(server.data.begin()->first.starts_with("p:{accounts:"));
    server.finish();
    EXPECT_EQ(server.tally.verdict(), Verdict::linearizable);
    EXPECT_GT(server.tally.histories, 50U);
    EXPECT_TRUE(server.data.empty());
    EXPECT_EQ(server.rotation.left_behind(), 0U);
}

TEST(KeyRotation, ManyUnknownOutcomesKeepTheSearchShort) {
    for (const uint64_t one_in : {4, 30}) {
        ModelServer server({});
        server.faults.in_doubt_one_in = one_in;
        server.run(30'000);
        server.faults = {};
        server.finish();
        EXPECT_GT(server.tally.unknown, 500U);
        EXPECT_EQ(server.tally.verdict(), Verdict::linearizable);
        EXPECT_LT(server.most_configurations, kMaxConfigurations / 20);
    }
}

TEST(KeyRotation, KeysThatComeBackAreAViolation) {
    ModelServer server({});
    server.faults.revives_deleted_keys = true;
    server.run(500);
    server.finish();
    EXPECT_EQ(server.tally.verdict(), Verdict::violation);
    EXPECT_EQ(server.rotation.unfinished(), 0U);
    EXPECT_GT(server.rotation.left_behind(), 0U);
}

TEST(KeyRotation, DataThatIsLostDuringTheRestIsAViolation) {
    ModelServer server({.operations_per_set = 10, .rest_us = 60'000'000});
    server.run(1000);
    ASSERT_EQ(server.tally.histories, 0U);
    server.data.erase(server.data.begin());
    server.finish();
    EXPECT_EQ(server.tally.violations, 1U);
}

TEST(KeyRotation, AnOutageNeedsBoundedMemoryAndProvesNothing) {
    ModelServer server({.operations_per_set = 10, .max_resting = 10});
    server.faults.is_down = true;
    server.run(20'000);
    EXPECT_LT(server.rotation.unfinished(), 50U);
    server.faults = {};
    server.finish();
    EXPECT_EQ(server.tally.violations, 0U);
    EXPECT_EQ(server.tally.verdict(), Verdict::undecided);
}

}  // namespace
}  // namespace torc::verify
