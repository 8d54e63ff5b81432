#include "server/merge_pool.h"

#include <gtest/gtest.h>

#include <atomic>
#include <thread>

namespace torc {
namespace {

/// A pool whose merges last until `has_work` is lowered.
class Machine final : public Clock {
  public:
    Machine(unsigned processors, unsigned io_threads)
        : pool({processors, io_threads, [this] { return io_cpu_ns_; }}, *this, [this] {
              std::this_thread::yield();
              return has_work.load();
          }) {}

    int64_t wall_us() const override { return 0; }
    int64_t monotonic_ns() const override { return now_ns_; }

    /// A second passes, in which the I/O threads use so many percent of a processor.
    void serve_clients(int64_t percent) {
        io_cpu_ns_ += percent * 10'000'000;
        now_ns_ += 1'000'000'000;
        pool.offer_help();
    }
    void await_helpers(unsigned at_most) {
        while (pool.helpers() > at_most) std::this_thread::yield();
    }

  private:
    int64_t io_cpu_ns_ = 0;  // the pool reads it only after the time has moved
    std::atomic<int64_t> now_ns_{0};

  public:
    std::atomic<bool> has_work{true};
    MergePool pool;
};

unsigned helpers_of(unsigned processors, unsigned io_threads, int64_t percent) {
    Machine machine(processors, io_threads);
    machine.serve_clients(percent);
    return machine.pool.helpers();
}

TEST(MergePool, GrowsWithTheIoThreadsAndTheProcessors) {
    EXPECT_EQ(helpers_of(8, 1, 0), 0U);
    EXPECT_EQ(helpers_of(8, 2, 0), 1U);
    EXPECT_EQ(helpers_of(8, 8, 0), 7U);
    EXPECT_EQ(helpers_of(2, 8, 0), 1U);
    EXPECT_EQ(helpers_of(64, 64, 0), 15U);
}

TEST(MergePool, LeavesClientsEveryProcessorThatTheyUse) {
    EXPECT_EQ(helpers_of(2, 2, 4), 1U);
    EXPECT_EQ(helpers_of(2, 2, 7), 0U);
    EXPECT_EQ(helpers_of(2, 2, 200), 0U);
    EXPECT_EQ(helpers_of(8, 8, 250), 4U);
    EXPECT_EQ(helpers_of(8, 2, 200), 1U);
}

TEST(MergePool, HelpersLeaveWhenClientsComeAndReturnAfterThem) {
    Machine machine(4, 4);
    machine.serve_clients(0);
    machine.serve_clients(150);
    machine.await_helpers(1);
    EXPECT_EQ(machine.pool.helpers(), 1U);
    machine.serve_clients(0);
    EXPECT_EQ(machine.pool.helpers(), 3U);
}

TEST(MergePool, HelpersEndWithTheWork) {
    Machine machine(4, 4);
    machine.serve_clients(0);
    machine.has_work = false;
    machine.await_helpers(0);
}

TEST(MergePool, StopEndsHelpersThatStillHaveWork) {
    Machine machine(4, 4);
    machine.serve_clients(0);
    machine.pool.stop();
    machine.serve_clients(0);
    EXPECT_EQ(machine.pool.helpers(), 0U);
}

}  // namespace
}  // namespace torc
