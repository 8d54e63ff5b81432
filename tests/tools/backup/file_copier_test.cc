#include "tools/backup/file_copier.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "tests/tools/backup/backup_scene.h"
#include "tools/backup/backup_check.h"

namespace torc {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

class FileCopierTest : public BackupScene {
  protected:
    BackupFindings check(CheckDepth depth = CheckDepth::contents) {
        return check_backup(backup_disk, kBackup, catalog(), depth, [](uint64_t, uint64_t) {});
    }
    std::string last_file() {
        const CatalogChain chain = catalog().chains.back();
        return stored_path(kBackup, chain, chain.chain.files().back().name);
    }
};

TEST_F(FileCopierTest, ALaterRunCopiesOnlyTheLogWhateverCompactionHasRewritten) {
    for (int i = 0; i < 200; ++i) node.store.put("lasting" + std::to_string(i), std::string(100, 'x'));
    node.write("first");
    const uint64_t base_bytes = back_up()->copied_bytes;
    const int64_t first_ms = clock.wall_ms();
    const MiniStore::Contents first = node.store.contents();
    node.write("second");
    node.maintain();
    EXPECT_LT(back_up()->copied_bytes, base_bytes / 5);
    EXPECT_EQ(restore(first_ms).value(), first);
    EXPECT_EQ(restore(clock.wall_ms()).value(), node.store.contents());
    EXPECT_THAT(restorable_windows(catalog()), ElementsAre(TimeWindow{first_ms, clock.wall_ms()}));
}

TEST_F(FileCopierTest, WithoutAnArchiveALaterRunCopiesTheFilesThatChanged) {
    node.write("first");
    const uint64_t first_bytes = back_up()->copied_bytes;
    node.archive->drop_all();
    clock.advance_ms(1000);
    node.store.put("one", "more");
    const CopyCounts counts = back_up().value();
    EXPECT_EQ(counts.reused_bytes, first_bytes);
    EXPECT_EQ(counts.copied_files, 1U);
    EXPECT_EQ(restorable_windows(catalog()).size(), 2U);
    EXPECT_EQ(restore(clock.wall_ms()).value(), node.store.contents());
}

TEST_F(FileCopierTest, AFileWithAKnownNameAndSizeButOtherContentsIsCopied) {
    node.store.put("key", "first");
    ASSERT_TRUE(back_up());
    const int64_t first_ms = clock.wall_ms();
    // The copy has the original's directory id and segment ids, as on a server that was started on an older
    // copy.
    SimDisk other_disk;
    clock.advance_ms(1000);
    ArchivedStore other(other_disk, clock);
    other.starts = 100;
    other.start();
    other.store.put("key", "other");
    ASSERT_TRUE(other.seal());
    Catalog next = catalog();
    ASSERT_EQ(other.chain().files(), next.chains.back().chain.files());
    ChainPlan plan = plan_chains(next, other.archive->history(), "host:1");
    ASSERT_FALSE(plan.extended);
    CatalogChain added = plan.added.value_or(CatalogChain());
    LocalArchive other_source(other_disk, MiniStore::kPath);
    ASSERT_TRUE(FileCopier(context, 0, [] {}).copy(other_source, added, added.chain.files(), {}));
    next.chains.push_back(added);
    ASSERT_TRUE(store_catalog(backup_disk, kBackup, next, true));
    EXPECT_EQ(restore(first_ms)->at("0/key"), "first");
    EXPECT_EQ(restore(clock.wall_ms())->at("0/key"), "other");
}

TEST_F(FileCopierTest, AnInterruptedFileContinuesAfterItsIntactBlocks) {
    node.store.put("large", std::string(3 * kChecksumBlockBytes, 'x'));
    source.reads_left = 2;
    ASSERT_FALSE(back_up());
    const std::string partial = partial_folder(kBackup, ArchivedStore::kNode);
    backup_disk.flip_bit(path_in(partial, backup_disk.list(partial)->front()), kChecksumBlockBytes + 5, 0);
    EXPECT_EQ(back_up()->reused_bytes, kChecksumBlockBytes);
    EXPECT_EQ(restore(clock.wall_ms()).value(), node.store.contents());
}

TEST_F(FileCopierTest, APowerLossAtAnyStepLeavesTheLastBackupUsable) {
    node.write("first");
    ASSERT_TRUE(back_up());
    for (uint64_t step = 1; step < 20; ++step) {
        const int64_t before_ms = restorable_windows(catalog()).back().until_ms;
        const MiniStore::Contents before = restore(before_ms).value();
        node.write(std::to_string(step));
        backup_disk.stop_at(backup_disk.operations() + step);
        const bool is_done = back_up().has_value();
        backup_disk.power_loss(step);
        ASSERT_THAT(check().problems, ElementsAre()) << step;
        ASSERT_EQ(restore(before_ms).value(), before) << step;
        ASSERT_TRUE(is_done || back_up()) << step;
        ASSERT_EQ(restore(clock.wall_ms()).value(), node.store.contents()) << step;
    }
}

TEST_F(FileCopierTest, AChangedCutOrMissingFileIsNamedAndEndsTheWindowBeforeIt) {
    node.write("first");
    ASSERT_TRUE(back_up());
    const int64_t first_ms = clock.wall_ms();
    node.write("second");
    ASSERT_TRUE(back_up());
    const std::string path = last_file();
    const auto expect_refusal = [&](CheckDepth depth, const std::string& why) {
        EXPECT_THAT(restore(clock.wall_ms()).error().message, HasSubstr(path + why));
        const BackupFindings findings = check(depth);
        EXPECT_THAT(findings.problems, ElementsAre(HasSubstr(path + why)));
        EXPECT_THAT(restorable_windows(findings.intact),
                    ElementsAre(TimeWindow{first_ms, clock.wall_ms() - 1}));
        EXPECT_TRUE(restore(first_ms));
    };
    backup_disk.flip_bit(path, 100, 3);
    expect_refusal(CheckDepth::contents, ": fails its checksum");
    ASSERT_TRUE((*backup_disk.open(path, true))->truncate(64));
    expect_refusal(CheckDepth::sizes, ": has 64 bytes");
    ASSERT_TRUE(backup_disk.remove(path));
    expect_refusal(CheckDepth::sizes, ": missing");
}

TEST_F(FileCopierTest, ANewBaseDoesNotReuseAFileThatWasDamagedInTheBackup) {
    node.write("first");
    ASSERT_TRUE(back_up());
    backup_disk.flip_bit(last_file(), 100, 3);
    node.archive->drop_all();
    ASSERT_TRUE(back_up());
    EXPECT_THAT(warnings, ElementsAre(HasSubstr("so it is copied again")));
    EXPECT_THAT(check().problems, ElementsAre());
}

TEST_F(FileCopierTest, AFileThatIsDamagedOnTheNodeIsMarked) {
    node.store.put("victim", "unreadable");
    ASSERT_TRUE(node.seal());
    const std::string path = node.store.path_holding("unreadable");
    node_disk.flip_bit(path, read_file(node_disk, path)->find("unreadable"), 0);
    ASSERT_TRUE(back_up());
    EXPECT_THAT(warnings, ElementsAre(HasSubstr("host:1 has a damaged file")));
    EXPECT_THAT(check().problems, ElementsAre(HasSubstr("-damaged.seg")));
}

TEST_F(FileCopierTest, PruningRemovesOnlyOurFilesThatNoChainNames) {
    for (const char* value : {"first", "second"}) {
        node.archive->drop_all();
        node.write(value);
        node.maintain();
        ASSERT_TRUE(back_up());
    }
    const std::string folder = node_folder(kBackup, ArchivedStore::kNode);
    ASSERT_TRUE(replace_file(backup_disk, path_in(folder, "notes.txt"), "mine"));
    Catalog pruned = catalog();
    ASSERT_EQ(prune_catalog(pruned, INT64_MAX), 1U);
    ASSERT_TRUE(store_catalog(backup_disk, kBackup, pruned, false));
    EXPECT_GT(remove_unused_files(backup_disk, kBackup, pruned, {}).value(), 0U);
    EXPECT_EQ(backup_disk.list(folder)->size(), pruned.chains.front().checksums.size() + 1);
    EXPECT_EQ(backup_disk.list(kBackup)->size(), 2U);
    EXPECT_EQ(restore(clock.wall_ms()).value(), node.store.contents());
}

}  // namespace
}  // namespace torc
