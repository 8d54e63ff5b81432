#include "engine/maintenance/backup.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "engine/check/directory_check.h"
#include "engine/check/directory_files.h"
#include "engine/format/segment_file.h"
#include "tests/engine/linkless_disk.h"
#include "tests/engine/make_backup.h"
#include "tests/engine/mini_store.h"

namespace torc {
namespace {
namespace backup_test {

constexpr CompactionLimits kCompactAll{
    .segment_bytes = MiniStore::kSegmentBytes, .max_space_percent = 100, .slack_segments = 0};
constexpr const char* kTarget = "data/backups/20261122-120000";

/// A store with values, some of them not even written yet.
struct Scene {
    explicit Scene(uint64_t seed = 1, bool has_links = true) : disk(seed), store(linking, clock) {
        linking.has_links = has_links;
        EXPECT_TRUE(store.open());
        for (int i = 0; i < 100; ++i) store.put("key" + std::to_string(i), "value" + std::string(60, '.'));
        EXPECT_TRUE(store.seal());
        for (int i = 0; i < 50; ++i) store.put("key" + std::to_string(i), "second");
        store.put("more", "x", 4);
        store.flush_db(4);
        for (int i = 40; i < 60; ++i) store.erase("key" + std::to_string(i));
        expected = [&] {
            MiniStore::Contents all;
            for (int i = 0; i < 100; ++i) {
                if (i >= 40 && i < 60) continue;
                all["0/key" + std::to_string(i)] = i < 50 ? "second" : "value" + std::string(60, '.');
            }
            return all;
        }();
    }
    Result<BackupReport> backup(const std::string& target = kTarget) {
        return make_backup(store.set(), store.log(), target);
    }
    MiniStore::Contents restored(const std::string& target = kTarget) {
        MiniStore copy(disk, clock, target);
        const auto report = copy.open();
        EXPECT_TRUE(report) << report.error().message;
        return report ? copy.contents() : MiniStore::Contents{};
    }

    SimDisk disk;
    LinklessDisk linking{disk};
    SimClock clock;
    MiniStore store;
    MiniStore::Contents expected;
};

TEST(Backup, HoldsEverythingAppendedBeforeAndWorksAsADataDirectory) {
    Scene scene;
    const auto report = scene.backup();
    ASSERT_TRUE(report) << report.error().message;
    EXPECT_EQ(report->path, kTarget);
    EXPECT_GT(report->segments, 1u);
    const auto files = read_directory(scene.disk, kTarget).value();
    EXPECT_TRUE(check_directory(scene.disk, files, {})->clean());
    EXPECT_EQ(scene.restored(), scene.expected);
}

TEST(Backup, StaysAsItIsWhateverTheServerDoesAfterwards) {
    Scene scene;
    ASSERT_TRUE(scene.backup());
    for (int i = 0; i < 100; ++i) scene.store.put("key" + std::to_string(i), "later");
    scene.store.erase("key1");
    ASSERT_TRUE(scene.store.seal());
    ASSERT_TRUE(scene.store.compact(kCompactAll));
    EXPECT_GT(scene.store.compaction().stats().bytes_freed, 0u);
    EXPECT_EQ(scene.restored(), scene.expected);
    // And the other way round: what was done to the copy isn't seen here.
    EXPECT_EQ(scene.store.contents().size(), 99u);
}

bool spares_none(const std::string& /*folder*/) {
    return false;
}

TEST(Backup, NoneIsRemovedForANewestThatIsGoneOrLacksItsFiles) {
    Scene scene;
    const std::string whole = "data/backups/20261122-100000", lacking = "data/backups/20261122-110000";
    for (const std::string& path : {whole, lacking}) ASSERT_TRUE(scene.backup(path));
    EXPECT_TRUE(remove_old_backups(scene.disk, kTarget, 1, spares_none)->empty());
    ASSERT_TRUE(scene.backup());
    const std::string file = "/" + segment_file_name(load_manifest(scene.disk, whole)->segments.front().id);
    ASSERT_TRUE(scene.disk.remove(lacking + file));
    ASSERT_TRUE(scene.disk.remove(kTarget + file));
    EXPECT_THAT(*remove_old_backups(scene.disk, kTarget, 1, spares_none), ::testing::ElementsAre(lacking));
    EXPECT_EQ(scene.restored(whole), scene.expected);
}

TEST(Backup, TheNameOfARemovedOneIsNotUsedAgain) {
    Scene scene;
    const std::string first = backup_path(scene.disk, "data", 0);
    for (const char* suffix : {"", "-2", "-3"}) {
        const std::string path = backup_path(scene.disk, "data", 0);
        ASSERT_EQ(path, first + suffix);
        ASSERT_TRUE(scene.backup(path));
        ASSERT_TRUE(remove_old_backups(scene.disk, path, 1, spares_none));
    }
}

TEST(Backup, OldOnesAreRemovedExceptThoseInUseAndTheNewest) {
    Scene scene;
    // The newest has the earliest name, as after the clock was set back.
    for (const char* name : {"20261122-130000", "20261122-140000-2", "20261122-140000-9", "20261122-140000-10",
                             "mine", "20261122-120000"})
        ASSERT_TRUE(scene.backup(std::string("data/backups/") + name));
    ASSERT_TRUE(scene.disk.make_directory("data/backups/20261122-140000-2/archive/inner"));
    const auto in_use = scene.disk.lock_directory("data/backups/20261122-130000");
    EXPECT_EQ(remove_old_backups(scene.disk, kTarget, 2, spares_none)->size(), 2u);
    EXPECT_THAT(scene.disk.list("data/backups").value(),
                ::testing::ElementsAre("20261122-120000", "20261122-130000", "20261122-140000-10", "mine"));
}

TEST(Backup, CostsNoSpaceButTheManifest) {
    Scene scene;
    ASSERT_TRUE(scene.store.seal());
    const uint64_t before = scene.disk.used_bytes();
    ASSERT_TRUE(scene.backup());
    EXPECT_LT(scene.disk.used_bytes(), before + 1024);
}

TEST(Backup, SurvivesAPowerLossFromTheMomentItIsReported) {
    for (uint64_t seed = 0; seed < 20; ++seed) {
        Scene scene(seed);
        ASSERT_TRUE(scene.backup());
        scene.disk.power_loss(seed);
        ASSERT_EQ(scene.restored(), scene.expected) << seed;
    }
}

TEST(Backup, CopiesAreWholeAlthoughCompactionRemovesTheOriginals) {
    Scene scene(1, false);
    const auto job = BackupJob::begin(scene.store.set(), scene.store.log(), kTarget, {}).value();
    ASSERT_FALSE(job->step().value());
    scene.store.flush_db(0);
    ASSERT_TRUE(scene.store.seal());
    ASSERT_TRUE(scene.store.compact(kCompactAll));
    ASSERT_GT(scene.store.compaction().stats().bytes_freed, 0u);
    while (!job->step().value()) EXPECT_FALSE(scene.disk.exists(kTarget));
    scene.disk.power_loss(1);
    EXPECT_EQ(scene.restored(), scene.expected);
}

TEST(Backup, AnyFailureWhileCopyingLeavesAWholeBackupOrNothing) {
    for (uint64_t n = 1;; ++n) {
        Scene scene(n, false);
        ASSERT_TRUE(scene.store.seal());
        const uint64_t failing = scene.disk.operations() + n;
        scene.disk.fail_at(failing, ErrorKind::io, false);
        const auto report = scene.backup();
        const bool struck = scene.disk.operations() >= failing;
        scene.disk.clear_faults();
        ASSERT_TRUE(struck || report);
        ASSERT_FALSE(scene.disk.exists(std::string(kTarget) + ".tmp")) << n;
        if (report || scene.disk.exists(kTarget)) {
            ASSERT_EQ(scene.restored(), scene.expected) << n;
        }
        if (!struck) break;
    }
}

TEST(Backup, RefusesATargetThatIsThere) {
    Scene scene;
    ASSERT_TRUE(scene.disk.make_directory(kTarget));
    EXPECT_EQ(scene.backup().error().kind, ErrorKind::exists);
}

TEST(Backup, NamesComeFromTheClockAndNeverClash) {
    SimDisk disk;
    const int64_t noon = 1'795'348'800'000;  // 2026-11-22 12:00:00 UTC
    EXPECT_EQ(backup_path(disk, "data", noon), kTarget);
    ASSERT_TRUE(disk.make_directory(kTarget));
    EXPECT_EQ(backup_path(disk, "data", noon), std::string(kTarget) + "-2");
    ASSERT_TRUE(disk.make_directory(std::string(kTarget) + "-2"));
    EXPECT_EQ(backup_path(disk, "data", noon + 999), std::string(kTarget) + "-3");
}

TEST(Backup, AnyFailingOperationMeansNoBackupAndNoHarm) {
    for (uint64_t n = 1;; ++n) {
        Scene scene(n);
        const uint64_t start = scene.disk.operations();
        scene.disk.fail_at(start + n, ErrorKind::no_space, false);
        const auto report = scene.backup();
        const bool struck = scene.disk.operations() >= start + n;
        scene.disk.clear_faults();
        if (!report && scene.disk.exists(kTarget)) {
            // Only the very last step, syncing the parent, may fail after the rename.
            ASSERT_EQ(scene.restored(), scene.expected) << n;
        }
        if (report) {
            ASSERT_EQ(scene.restored(), scene.expected) << n;
        }
        const auto again = scene.backup("data/backups/again");
        ASSERT_TRUE(again) << n << (again ? "" : again.error().message);
        ASSERT_EQ(scene.restored("data/backups/again"), scene.expected) << n;
        ASSERT_EQ(scene.store.contents(), scene.expected) << n;
        if (!struck) break;
        ASSERT_LT(n, 300u);
    }
}

TEST(Backup, DyingAnywhereLeavesACompleteBackupOrADraft) {
    for (const bool power : {false, true}) {
        for (uint64_t n = 1;; ++n) {
            Scene scene(n);
            scene.disk.stop_at(scene.disk.operations() + n);
            (void)scene.backup();
            const bool reached = scene.disk.stopped();
            if (power)
                scene.disk.power_loss(n);
            else
                scene.disk.crash();
            if (scene.disk.exists(kTarget)) {
                ASSERT_EQ(scene.restored(), scene.expected) << n;
                ASSERT_TRUE(scene.store.open());
            } else {
                ASSERT_TRUE(scene.store.open());
                const auto again = scene.backup();
                ASSERT_TRUE(again) << again.error().message;
                ASSERT_EQ(scene.restored(), scene.store.contents()) << n;
                ASSERT_EQ(scene.disk.list("data/backups")->size(), 1u) << "a draft was left behind";
            }
            if (!reached) break;
            ASSERT_LT(n, 300u);
        }
    }
}

}  // namespace backup_test
}  // namespace
}  // namespace torc
