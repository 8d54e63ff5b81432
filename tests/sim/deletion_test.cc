// A node that was killed comes back while the threads of the others find it again one by one. What they
// delete meanwhile stays deleted, and what they write is found.
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "tests/sim/cluster_fixture.h"

namespace torc {
namespace {
namespace deletion_test {

constexpr unsigned kThreads = 3;

class Deletions : public SimClusterFixture, public testing::WithParamInterface<uint64_t> {
  protected:
    Deletions() : SimClusterFixture({.seed = GetParam(), .anti_entropy_seconds = 60, .threads = kThreads}) {}

    void SetUp() override { form(3); }
};

TEST_P(Deletions, NothingThatTheOthersWroteIsMissedByWhoIsBack) {
    constexpr unsigned kBack = 1;
    cluster_.crash(kBack);
    cluster_.run_for(6 * kS);
    ASSERT_TRUE(cluster_.start(kBack));
    struct Write {
        std::string key;
        Reply reply;
    };
    std::vector<Write> writes;
    for (int i = 0; i < 1500; ++i) {
        const std::string key = "k" + std::to_string(i);
        const unsigned lane = 1 + static_cast<unsigned>(i) % kThreads;
        writes.push_back({key, send(0, lane, "SET " + key + " v")});
        cluster_.run_for(kMs);
    }
    cluster_.run_for(6 * kS);  // whoever is back decides by its own copy
    size_t written = 0, missed = 0;
    for (const Write& write : writes) {
        if (*write.reply != "+OK\r\n") continue;
        ++written;
        const Reply deleted = send(kBack, 1, "DEL " + write.key);
        for (int n = 0; n < 300 && deleted->empty(); ++n) cluster_.run_for(kMs);
        missed += *deleted == ":1\r\n" ? 0 : 1;
    }
    EXPECT_GT(written, writes.size() * 9 / 10);
    EXPECT_EQ(missed, 0u) << "told that there was nothing to delete";
}
INSTANTIATE_TEST_SUITE_P(Seeds, Deletions, testing::Values(1, 2, 3));

}  // namespace deletion_test
}  // namespace
}  // namespace torc
