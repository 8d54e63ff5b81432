// A log, its compaction and the guard, driven as a node drives them, by a writer who is much faster.

#include "engine/maintenance/space_guard.h"

#include <gtest/gtest.h>

#include <map>
#include <string>

#include "tests/engine/disk_with_few_inodes.h"
#include "tests/engine/mini_store.h"

namespace torc {
namespace {

/// (A hint file has 8 KB at least, more than the segments of other tests.)
constexpr CompactionLimits kLimits{.segment_bytes = 64 << 10, .max_space_percent = 200};
constexpr uint64_t kValue = 16'000;
constexpr int kWritesPerStep = 4;  // one segment's

struct Space {
    explicit Space(uint64_t seed = 1) : disk(seed), store(inodes, clock) {
        store.segment_bytes = kLimits.segment_bytes;
        start();
    }

    void start() {
        guard.reset();
        const auto report = store.open();
        ASSERT_TRUE(report) << report.error().message;
        guard = std::make_unique<SpaceGuard>(store.set(), store.log(), clock);
        maintain();
    }
    /// Mirrors StoreMaintenance::step().
    void maintain() {
        const bool sealing = store.log().background_step();
        const auto step = store.compaction().step(guard->limits(limits));
        guard->look(limits, sealing || (step && !step->idle));
        clock.advance_ms(10);
    }
    void rest() {
        for (int i = 0; i < 300; ++i) maintain();
    }
    /// Waits while told to. False when refused.
    bool put(const std::string& key, const std::string& value) {
        if (++writes % writes_per_step == 0) maintain();
        for (int i = 0; i < 10'000; ++i, maintain()) {
            if (store.log().state() != Log::State::ok) {
                store.log().retry();
                continue;
            }
            switch (store.log().growth(value.size())) {
                case Log::Growth::free:
                    store.put(key, value);
                    model["0/" + key] = value;
                    store.log().flush();
                    return true;
                case Log::Growth::refused:
                    return false;
                case Log::Growth::waits:
                    break;
            }
        }
        ADD_FAILURE() << "it waits for ever";
        return false;
    }
    bool erase(const std::string& key) {
        store.erase(key);
        model.erase("0/" + key);
        return store.log().flush();
    }
    /// Another program takes all that's left.
    void fill_disk() { disk.set_capacity(disk.used_bytes()); }

    CompactionLimits limits = kLimits;
    int writes_per_step = kWritesPerStep;
    SimDisk disk;
    DiskWithFewInodes inodes{disk, 1'000'000};
    SimClock clock;
    MiniStore store;
    std::unique_ptr<SpaceGuard> guard;
    std::map<std::string, std::string> model;
    int writes = 0;
};

std::string value_of(int i) {
    return std::to_string(i) + std::string(kValue, '.');
}

TEST(SpaceGuard, AFastWriterWaitsAtTheBound) {
    Space space;
    for (int i = 0; i < 5000; ++i) {
        ASSERT_TRUE(space.put("key" + std::to_string(i % 10), value_of(i)));
        ASSERT_LE(space.store.set().total_bytes(),
                  space_bound(space.store.set().live_bytes(), kLimits) + 2 * kValue);
    }
    EXPECT_EQ(space.store.contents(), space.model);
}

TEST(SpaceGuard, ASlowWriterGetsNoSlack) {
    Space space;
    for (int second = 0; second < 400; ++second) {
        ASSERT_TRUE(space.put("key", std::string(400, '.')));
        ASSERT_TRUE(second % 40 != 0 || space.put("stays" + std::to_string(second), "v"));
        space.clock.advance_ms(900);
        for (int step = 0; step < 10; ++step) space.maintain();
        ASSERT_LE(space.store.set().total_bytes(), kLimits.segment_bytes * 3 / 2) << second;
    }
    EXPECT_EQ(space.store.contents(), space.model);
}

TEST(SpaceGuard, ABoundThatFallsDoesNotStopWriters) {
    Space space;
    for (int i = 0; i < 300; ++i) ASSERT_TRUE(space.put("key" + std::to_string(i), value_of(i)));
    for (int i = 0; i < 290; ++i) space.erase("key" + std::to_string(i));
    for (int i = 0; i < 1000; ++i) ASSERT_TRUE(space.put("key" + std::to_string(i % 10), value_of(i)));
    space.rest();
    EXPECT_LE(space.store.set().total_bytes(), space_bound(space.store.set().live_bytes(), kLimits));
    EXPECT_EQ(space.store.contents(), space.model);
}

TEST(SpaceGuard, ASmallDiskNeverStaysFullOfDeadData) {
    // Smaller than the bound would allow for so little data; most of it is the reserve.
    Space space;
    space.disk.set_capacity(space.disk.used_bytes() + 5 * kLimits.segment_bytes);
    for (int i = 0; i < 3000; ++i) {
        ASSERT_TRUE(space.put("key" + std::to_string(i % 3), value_of(i))) << i;
        ASSERT_EQ(space.store.log().state(), Log::State::ok) << i;
    }
    EXPECT_EQ(space.store.contents(), space.model);
}

TEST(SpaceGuard, WhenLiveDataFillsTheDiskDeletionsMakeRoom) {
    Space space;
    space.disk.set_capacity(space.disk.used_bytes() + 50 * kLimits.segment_bytes);
    int keys = 0;
    while (space.put("key" + std::to_string(keys), value_of(keys))) ++keys;
    EXPECT_GT(keys, 100);
    EXPECT_EQ(space.store.log().state(), Log::State::ok);
    for (int i = 0; i < keys / 2; ++i) ASSERT_TRUE(space.erase("key" + std::to_string(i)));
    space.rest();
    EXPECT_TRUE(space.put("new", value_of(1)));
    EXPECT_EQ(space.store.contents(), space.model);
    space.start();
    EXPECT_EQ(space.store.contents(), space.model);
}

TEST(SpaceGuard, RoomStaysFreeToRewriteTheLargestTable) {
    Space space;
    space.limits.table_bytes = 1000 * kLimits.segment_bytes;
    space.limits.largest_table_bytes = 10 * kLimits.segment_bytes;
    space.disk.set_capacity(space.disk.used_bytes() + 30 * kLimits.segment_bytes);
    int keys = 0;
    while (space.put("key" + std::to_string(keys), value_of(keys))) ++keys;
    EXPECT_GT(keys, 40);
    EXPECT_GT(space.disk.free_bytes("data").value(), space.limits.largest_table_bytes);
}

TEST(SpaceGuard, WhenSomebodyElseFillsTheDiskTheReserveIsForDeletions) {
    Space space;
    for (int i = 0; i < 50; ++i) ASSERT_TRUE(space.put("key" + std::to_string(i), value_of(i)));
    space.fill_disk();
    space.rest();
    EXPECT_FALSE(space.put("more", value_of(1)));
    for (int i = 0; i < 40; ++i) ASSERT_TRUE(space.erase("key" + std::to_string(i)));
    // A start on such a disk works as well.
    space.disk.crash();
    space.start();
    EXPECT_EQ(space.store.contents(), space.model);
    EXPECT_TRUE(space.erase("key40"));
    space.disk.clear_faults();
    space.rest();
    EXPECT_TRUE(space.put("more", value_of(1)));
    EXPECT_EQ(space.store.contents(), space.model);
}

TEST(SpaceGuard, ADirectoryThatIsFullOfDeadDataAndHasNoReserveEmptiesItself) {
    Space space;
    for (int i = 0; i < 400; ++i) {  // nobody guards
        space.store.put("key" + std::to_string(i % 5), value_of(i));
        space.model["0/key" + std::to_string(i % 5)] = value_of(i);
    }
    ASSERT_TRUE(space.store.seal());
    ASSERT_TRUE(space.store.set().disk().release());
    space.disk.crash();
    space.fill_disk();
    space.start();
    space.rest();
    EXPECT_TRUE(space.put("more", value_of(1)));
    EXPECT_EQ(space.store.contents(), space.model);
    space.disk.crash();
    space.start();
    EXPECT_EQ(space.store.contents(), space.model);
}

TEST(SpaceGuard, CompactionUsesTheReserveIfEverySegmentHasSomethingToCopy) {
    Space space;
    for (int i = 0; i < 100; ++i) {  // nobody guards
        const std::string key = "stays" + std::to_string(i);
        space.store.put(key, "small");
        space.model["0/" + key] = "small";
        space.store.put("overwritten", value_of(i));
        space.model["0/overwritten"] = value_of(i);
    }
    ASSERT_TRUE(space.store.seal());
    space.fill_disk();
    space.rest();
    EXPECT_TRUE(space.put("more", value_of(1)));
    EXPECT_EQ(space.store.contents(), space.model);
}

TEST(SpaceGuard, AWriterThatOutrunsSealingLeavesInodesForDeletions) {
    for (unsigned free_inodes = 0; free_inodes < 120; free_inodes += 7) {
        Space space;
        space.writes_per_step = 1000;
        space.inodes.free_inodes = free_inodes;
        int keys = 0;
        while (space.put("key" + std::to_string(keys), value_of(keys))) ++keys;
        ASSERT_TRUE(space.erase("key0")) << free_inodes;
        ASSERT_TRUE(space.store.log().close()) << free_inodes;
        space.start();
        for (int i = 1; i < keys; ++i) ASSERT_TRUE(space.erase("key" + std::to_string(i))) << free_inodes;
        space.rest();
        ASSERT_TRUE(space.put("new", value_of(1))) << free_inodes;
        ASSERT_EQ(space.store.contents(), space.model);
    }
}

TEST(SpaceGuard, NoFailingOperationStopsWritersForGoodOrCostsAValue) {
    for (const ErrorKind kind : {ErrorKind::no_space, ErrorKind::io}) {
        for (uint64_t n = 1; n < 400; n += 3) {
            Space space(n);
            space.disk.fail_at(space.disk.operations() + n, kind, false);
            for (int i = 0; i < 150; ++i)
                ASSERT_TRUE(space.put("key" + std::to_string(i % 4), value_of(i))) << n;
            space.rest();
            ASSERT_TRUE(space.store.log().sync());
            ASSERT_EQ(space.store.contents(), space.model) << n;
            space.disk.crash();
            space.start();
            ASSERT_EQ(space.store.contents(), space.model) << n;
        }
    }
}

TEST(SpaceGuard, APartlyReleasedReserveGrowsAgainWhileTheDiskIsShort) {
    Space space;
    ASSERT_TRUE(space.put("key", "value"));
    ReservedDisk& disk = space.store.set().disk();
    const uint64_t whole = disk.reserved_bytes();
    space.fill_disk();
    ASSERT_TRUE(space.erase("key"));
    space.maintain();
    EXPECT_EQ(disk.reserved_bytes(), whole / 2);
    space.disk.set_capacity(space.disk.used_bytes() + 2 * kLimits.segment_bytes);
    space.maintain();
    EXPECT_TRUE(space.guard->is_disk_short());
    EXPECT_EQ(disk.reserved_bytes(), whole);
}

}  // namespace
}  // namespace torc
