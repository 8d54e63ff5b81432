// Helpers of a merge job. They run inside a step of the owner, which overlaps the merges without threads.
#include <functional>

#include "engine/tier/table_hook.h"
#include "tests/engine/tiered_store.h"

namespace torc {
namespace {

constexpr int kBacklogKeys = 80;
constexpr unsigned kMergedShards = 4;

/// All shards have a table and are due for a merge.
class Backlog final : public TableHook, public TieredStore {
  public:
    Backlog() : TieredStore(kMergedShards * kSlotsPerShard) {
        fill(kBacklogKeys);
        merge();
        for (int i = 0; i < kBacklogKeys; i += 2) {
            set(name(i), "new");
            unload(name(i));
        }
        erase(name(1));
        store->log().flush();
        EXPECT_TRUE(store->log().sync());
        store->set_table_hook(this);
        clock.now_ms += 100;
    }
    ~Backlog() override { store.reset(); }

    std::unique_ptr<Builder> begin(ShardId /*shard*/) override {
        ++opened;
        if (const auto run = std::exchange(in_first_step_, nullptr)) run();
        return nullptr;
    }
    /// Begins a merge, and runs `meanwhile` during its first step.
    Result<bool> overlap(std::function<void()> meanwhile) {
        in_first_step_ = std::move(meanwhile);
        const auto begun = store->merge_step(false);
        return begun ? store->merge_step(false) : begun;
    }
    Result<bool> overlap_with_helper() {
        return overlap([this] { help_to_the_end(); });
    }
    int help_to_the_end() {
        int steps = 0;
        while (store->help_merge()) ++steps;
        return steps;
    }
    uint64_t merged() const { return store->table_stats().merges - kMergedShards; }
    void check_before_and_after_restart() {
        check(kBacklogKeys);
        restart();
        check(kBacklogKeys);
        EXPECT_EQ(files(".table").size(), kMergedShards);
    }

    unsigned opened = 0;  // new tables

  private:
    std::function<void()> in_first_step_;
};

TEST(MergeJob, AHelperFindsNoWorkUntilAJobIsPlanned) {
    Backlog t;
    EXPECT_FALSE(t.store->help_merge());
}

TEST(MergeJob, AHelperWritesOtherShardsWhileTheOwnerIsInAStep) {
    Backlog t;
    ASSERT_TRUE(t.overlap([&] {
        t.help_to_the_end();
        EXPECT_EQ(t.opened, kMergedShards);
    }));
    t.finish_merges();
    EXPECT_EQ(t.merged(), kMergedShards);
    t.check_before_and_after_restart();
}

TEST(MergeJob, OnlyTheOwnerListsTablesAndAHelperDropsTheirEntries) {
    Backlog t;
    const std::vector<ManifestTable> before = t.store->segments().tables();
    const auto is_listed = [&] { return t.store->segments().tables().front().id != before.front().id; };
    t.begin_merge();
    t.help_to_the_end();
    EXPECT_EQ(t.opened, kMergedShards);
    EXPECT_FALSE(is_listed());

    const uint64_t generation = t.store->table_generation(0);
    while (!is_listed()) ASSERT_TRUE(t.merge_step());
    EXPECT_EQ(t.store->table_generation(0), generation);
    t.help_to_the_end();
    EXPECT_EQ(t.store->table_generation(0), generation + 1);
    ASSERT_TRUE(t.merge_step());
    EXPECT_EQ(t.merged(), kMergedShards);
    t.check_before_and_after_restart();
}

TEST(MergeJob, EachWriterNeedsItsShareOfMaxmemory) {
    for (const uint64_t megabytes : {63, 64}) {
        Backlog t;
        t.store->set_memory_policy(megabytes << 20, MaxmemoryPolicy::noeviction, 5, 10, 1);
        ASSERT_TRUE(t.overlap_with_helper());
        EXPECT_EQ(t.opened, megabytes == 63 ? 1 : kMergedShards);
    }
}

TEST(MergeJob, OnANearlyFullDiskTheMergesTakeTurnsAndNoneFails) {
    Backlog t;
    t.disk.set_capacity(t.disk.used_bytes() + (1 << 20));
    ASSERT_TRUE(t.overlap_with_helper());
    EXPECT_EQ(t.opened, 1U);
    t.finish_merges();
    EXPECT_EQ(t.merged(), kMergedShards);
    EXPECT_EQ(t.store->table_stats().failed_merges, 0U);
}

TEST(MergeJob, StoppingAbandonsEveryUnlistedTable) {
    for (int steps = 1; steps < 12; ++steps) {
        SCOPED_TRACE(steps);
        Backlog t;
        ASSERT_TRUE(t.overlap([&] {
            for (int i = 0; i < steps; ++i) t.store->help_merge();
        }));
        ASSERT_TRUE(t.store->set_log_enabled(false));
        EXPECT_FALSE(t.store->help_merge());
        EXPECT_EQ(t.files(".table").size(), kMergedShards);
        ASSERT_TRUE(t.store->set_log_enabled(true));
        t.finish_merges();
        t.check_before_and_after_restart();
    }
}

TEST(MergeJob, TheOwnerReportsAHelpersErrorAtEveryDiskOperationAndListsTheOtherTables) {
    int failures = 0;
    for (uint64_t operation = 1; !HasFailure(); ++operation) {
        SCOPED_TRACE(operation);
        Backlog t;
        bool has_failed = false;
        const auto stepped = t.overlap([&] {
            const uint64_t at = t.disk.operations() + operation;
            t.disk.fail_at(at, operation % 2 == 0 ? ErrorKind::io : ErrorKind::no_space, false);
            t.help_to_the_end();
            has_failed = t.disk.operations() >= at;
            t.disk.clear_faults();
        });
        if (!has_failed) break;
        ++failures;
        EXPECT_FALSE(stepped);
        t.clock.now_ms += 1000;
        t.finish_merges();
        EXPECT_EQ(t.merged(), kMergedShards - 1);
        EXPECT_EQ(t.store->table_stats().failed_merges, 1U);
        t.clock.now_ms += 10'000;
        t.finish_merges();
        EXPECT_EQ(t.merged(), kMergedShards);
        t.check_before_and_after_restart();
    }
    EXPECT_GE(failures, 9);
}

TEST(MergeJob, OverlappingMergesSurviveAPowerLossAtEveryDiskOperation) {
    uint64_t operation = 1;
    for (bool has_stopped = true; has_stopped && !HasFailure(); ++operation) {
        SCOPED_TRACE(operation);
        Backlog t;
        t.disk.stop_at(t.disk.operations() + operation);
        (void)t.overlap_with_helper();
        t.finish_merges();
        has_stopped = t.disk.stopped();
        t.disk.power_loss(operation);
        EXPECT_EQ(t.open().unreadable_ranges, 0U);
        t.settle();
        t.check(kBacklogKeys);
    }
    EXPECT_GT(operation, 15U);
}

}  // namespace
}  // namespace torc
