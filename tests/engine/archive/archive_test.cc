#include "engine/archive/archive.h"

#include <gtest/gtest.h>

#include <map>
#include <string>

#include "engine/check/directory_check.h"
#include "engine/check/directory_files.h"
#include "engine/check/directory_repair.h"
#include "engine/log/segment_set.h"
#include "tests/engine/archive/archived_store.h"

namespace torc {
namespace {

class ArchiveTest : public ::testing::Test {
  protected:
    void SetUp() override {
        node.start();
        node.write("first");
        ASSERT_TRUE(node.seal());
    }
    void copy_folder(const std::string& from, const std::string& to) {
        ASSERT_TRUE(disk.make_directory(to));
        const auto names = disk.list(from);
        for (const std::string& name : names.value()) {
            if (disk.list(path_in(from, name)))
                copy_folder(path_in(from, name), path_in(to, name));
            else
                ASSERT_TRUE(
                    replace_file(disk, path_in(to, name), read_file(disk, path_in(from, name)).value()));
        }
    }

    SimDisk disk;
    SimClock clock;
    ArchivedStore node{disk, clock};
};

TEST_F(ArchiveTest, KeepsEveryStateThatCompactionHasDropped) {
    std::map<Lsn, MiniStore::Contents> states;
    for (int round = 0; round < 6; ++round) {
        node.write(std::to_string(round));
        if (round == 3) node.store.flush_db(0);
        node.maintain();
        if (round == 1) {
            ASSERT_TRUE(node.seal(true));
        }
        states[node.chain().end().lsn] = node.store.contents();
    }
    EXPECT_GT(node.archive->own_bytes(), 5 * 2000U);
    ASSERT_EQ(node.chain().bases.size(), 2U);
    for (const auto& [lsn, contents] : states) {
        for (const ChainBase& base : node.chain().bases) {
            if (base.lsn() > lsn) continue;
            EXPECT_EQ(node.contents_at(node.chain(), base, lsn), contents);
        }
    }
}

/// After the cluster time was set back, no clock brings the nodes' chains to a common end.
TEST_F(ArchiveTest, ASealReachesTheTimeThatTheLogFollows) {
    const int64_t ahead_ms = clock.wall_ms() + 3'600'000;
    node.store.log().follow(static_cast<Lsn>(ahead_ms) << 16);
    ASSERT_TRUE(node.seal());
    EXPECT_EQ(node.chain().until_ms, ahead_ms);
    node.store.put("after", "the seal");
    EXPECT_GT(ms_of_lsn(node.store.log().last_lsn()), ahead_ms);
}

TEST_F(ArchiveTest, AChainContinuesAcrossCrashes) {
    const uint64_t id = node.chain().id;
    node.write("sealed but not archived");
    ASSERT_TRUE(node.store.seal());
    node.write("not sealed");
    node.store.log().flush();
    disk.crash();
    node.start();
    node.store.put("after", "the restart");
    ASSERT_TRUE(node.seal());
    EXPECT_EQ(node.chain().id, id);
    EXPECT_EQ(node.archived_contents(), node.store.contents());
}

TEST_F(ArchiveTest, AChainEndsWhereARunWithoutTheArchiveHasDroppedLog) {
    const Chain before = node.chain();
    for (const char* value : {"second", "third"}) {
        ASSERT_TRUE(node.store.open());
        node.write(value);
        ASSERT_TRUE(node.store.seal());
        ASSERT_TRUE(node.store.compact(ArchivedStore::kCompactAll));
    }
    node.store.flush_db(0);
    ASSERT_TRUE(node.store.seal());
    ASSERT_TRUE(node.store.compact(ArchivedStore::kCompactAll));
    node.start();
    EXPECT_EQ(node.archive->live_chain(), nullptr);
    EXPECT_EQ(node.chain().end(), before.end());
}

TEST_F(ArchiveTest, AChainEndsAtAMissingSegment) {
    const ChainPosition end = node.chain().end();
    for (const char* value : {"second", "third"}) {
        node.write(value);
        ASSERT_TRUE(node.store.seal());
    }
    ASSERT_TRUE(node.store.compact(ArchivedStore::kCompactAll));
    node.archive->collect();
    EXPECT_EQ(node.archive->live_chain(), nullptr);
    EXPECT_EQ(node.chain().end(), end);
}

TEST_F(ArchiveTest, ABaseHasAllButAMissingSegmentUntilItIsPutBack) {
    const MiniStore::Contents rest = node.store.contents();
    node.store.put("victim", "in the missing segment");
    ASSERT_TRUE(node.store.seal());
    const std::string path = node.store.path_holding("in the missing segment");
    ASSERT_TRUE(disk.rename(path, "data/elsewhere"));
    ASSERT_TRUE(node.seal());
    EXPECT_EQ(node.chain().bases.back().manifest.segments.back().bytes, 0U);
    EXPECT_EQ(node.archived_contents(), rest);

    ASSERT_TRUE(disk.rename("data/elsewhere", path));
    ASSERT_TRUE(node.seal());
    EXPECT_EQ(node.archived_contents(), node.store.contents());
}

TEST_F(ArchiveTest, AChainEndsAtALostRecord) {
    const uint64_t id = node.chain().id;
    node.write("second");
    node.store.log().flush();
    const uint64_t active = node.store.set().unsealed_log_segments().back();
    disk.flip_bit(path_in(node.directory, segment_file_name(active)), kSegmentHeaderBytes + 9, 0);
    ASSERT_TRUE(node.seal());
    ASSERT_EQ(node.archive->history().chains.size(), 2U);
    EXPECT_TRUE(node.archive->history().chains.front().log.empty());
    EXPECT_NE(node.chain().id, id);
}

TEST_F(ArchiveTest, AChainEndsAtARepair) {
    const uint64_t id = node.chain().id;
    node.store.put("victim", "unreadable");
    ASSERT_TRUE(node.seal());
    const std::string path = node.store.path_holding("unreadable");
    disk.crash();
    disk.flip_bit(path, read_file(disk, path)->find("unreadable"), 0);
    const auto files = read_directory(disk, node.directory).value();
    ASSERT_TRUE(repair_directory(disk, node.directory, files, check_directory(disk, files, {}).value(), 1));
    node.start();
    EXPECT_EQ(node.archive->live_chain(), nullptr);
    ASSERT_TRUE(node.seal());
    EXPECT_NE(node.chain().id, id);
    EXPECT_EQ(node.archived_contents(), node.store.contents());
}

TEST_F(ArchiveTest, ServersOnCopiesOfOneDirectoryShareNoLaterPosition) {
    copy_folder(node.directory, "twin");
    ArchivedStore twin(disk, clock, "twin");
    twin.start();
    node.start();
    node.store.put("key", "ours");
    twin.store.put("key", "twin");
    ASSERT_TRUE(node.seal());
    ASSERT_TRUE(twin.seal());
    ASSERT_EQ(node.chain().id, twin.chain().id);
    ASSERT_EQ(file_of(node.chain().log.back()), file_of(twin.chain().log.back()));
    ASSERT_EQ(node.chain().end().lsn, twin.chain().end().lsn);
    EXPECT_FALSE(twin.chain().has_position(node.chain().end()));
}

TEST_F(ArchiveTest, AnArchiveOfAnotherNodeOrADamagedOneIsRemoved) {
    node.start(ArchivedStore::kNode + 1);
    EXPECT_FALSE(disk.exists("data/archive"));
    ASSERT_TRUE(node.seal());
    disk.flip_bit("data/archive/CHAINS", 40, 0);
    node.start(ArchivedStore::kNode + 1);
    EXPECT_FALSE(disk.exists("data/archive"));
    EXPECT_TRUE(node.archive->history().chains.empty());
}

TEST_F(ArchiveTest, TheEndOfAChainIsNeverBeforeItsLastRecord) {
    node.write("second");
    const int64_t written_ms = clock.wall_ms();
    clock.jump_wall_us(-3'600'000'000);
    ASSERT_TRUE(node.seal(true));
    EXPECT_EQ(node.chain().until_ms, written_ms);
    EXPECT_EQ(node.chain().bases.back().time_ms, written_ms);
}

TEST_F(ArchiveTest, NotesHoldFromTheirTimeAndOutlastARestart) {
    const int64_t now_ms = clock.wall_ms();
    node.archive->note_functions({now_ms + 1, "one"});
    node.archive->note_functions({now_ms + 2, "one"});
    node.archive->note_functions({now_ms + 3, "two"});
    node.start();
    EXPECT_EQ(node.chain().functions.size(), 2U);
    EXPECT_EQ(note_at(node.chain().functions, now_ms + 2), "one");
    EXPECT_EQ(note_at(node.chain().functions, now_ms + 3), "two");
}

TEST_F(ArchiveTest, ANewerFormatBeginsANewChain) {
    const uint64_t old_chain = node.chain().id;
    node.write("before");
    ASSERT_TRUE(node.store.set().admit_all_types());
    node.start();
    EXPECT_TRUE(node.chain().is_ended);
    EXPECT_EQ(node.archived_contents(), node.store.contents());
    ASSERT_TRUE(node.seal());
    EXPECT_NE(node.chain().id, old_chain);
}

TEST(ArchiveFaults, NoFailureOrPowerLossLeavesAChainWithAGap) {
    for (uint64_t n = 1; n < 130; n += 2) {
        SimDisk disk(n);
        SimClock clock;
        ArchivedStore node(disk, clock);
        node.start();
        ASSERT_TRUE(node.seal());
        if (n % 4 == 1)
            disk.stop_at(disk.operations() + n);
        else
            disk.fail_at(disk.operations() + n, ErrorKind::no_space, false);
        for (int round = 0; round < 3 && !disk.stopped(); ++round) {
            node.write("value");
            node.store.put("only" + std::to_string(round), "once");
            node.maintain();
        }
        disk.clear_faults();
        disk.power_loss(n);
        node.start();
        ASSERT_TRUE(node.seal()) << n;
        ASSERT_EQ(node.archived_contents(), node.store.contents()) << n;
    }
}

TEST_F(ArchiveTest, WithoutLinksItCopiesWhileCompactionGoesOn) {
    node.linking.has_links = false;
    node.archive->drop_all();
    ASSERT_TRUE(node.seal());
    node.write("second");
    node.maintain();
    ASSERT_TRUE(node.archive->is_copying());
    for (const ChainFile& file : node.chain().files()) {
        const auto opened =
            node.archive->open_file(path_in(archive_folder("data", node.chain().id), file.name));
        EXPECT_EQ(opened.value()->size(), file.bytes);
    }
    while (node.archive->is_copying()) ASSERT_TRUE(node.archive->copy_step());
    disk.power_loss(1);
    node.start();
    ASSERT_EQ(node.chain().bases.size(), 1u);
    EXPECT_EQ(node.archived_contents(), node.store.contents());
}

TEST(ArchiveWithoutLinks, ABaseIsWholeOrDroppedAfterAnyFailureOrPowerLoss) {
    for (uint64_t n = 2;; ++n) {
        const bool loses_power = n % 2 != 0;
        SimDisk disk(n);
        SimClock clock;
        ArchivedStore node(disk, clock);
        node.linking.has_links = false;
        node.start();
        for (const char* value : {"first", "second", "third"}) node.write(value);
        ASSERT_TRUE(node.seal());
        const uint64_t failing = disk.operations() + n / 2;
        loses_power ? disk.stop_at(failing) : disk.fail_at(failing, ErrorKind::io, false);
        while (node.archive->is_copying()) (void)node.archive->copy_step();
        if (disk.operations() < failing && !disk.stopped()) break;
        if (loses_power) disk.power_loss(n);
        disk.clear_faults();
        if (loses_power) node.start();
        ASSERT_TRUE(node.seal(node.chain().bases.empty())) << n;
        while (node.archive->is_copying()) ASSERT_TRUE(node.archive->copy_step());
        ASSERT_EQ(node.archived_contents(), node.store.contents()) << n;
    }
}

}  // namespace
}  // namespace torc
