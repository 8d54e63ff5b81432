// Seeds the random generator of the main thread before each unit test, so that a test takes the same course
// in every run. Each iteration of --gtest_repeat has another seed.
#include <gtest/gtest.h>

#include "base/random/thread_rng.h"

namespace torc {
namespace {

class SeedEachTest final : public testing::EmptyTestEventListener {
  public:
    void OnTestIterationStart(const testing::UnitTest& /*tests*/, int iteration) override {
        seed_ = static_cast<uint64_t>(iteration) + 1;
    }
    void OnTestStart(const testing::TestInfo& /*test*/) override { thread_rng() = Rng(seed_); }

  private:
    uint64_t seed_ = 1;
};

[[gnu::constructor]] void listen_to_tests() {
    testing::UnitTest::GetInstance()->listeners().Append(new SeedEachTest);  // GoogleTest owns it
}

}  // namespace
}  // namespace torc
